/** A pino-style structured logger: each call takes an object of fields and a constant message. */
export interface Log {
	debug(facts: object, message: string): void;
	info(facts: object, message: string): void;
	warn(facts: object, message: string): void;
	error(facts: object, message: string): void;
	child(facts: object): Log;
}
