/** Results go to stdout and diagnostics go to stderr, so a pipe carries only the result. */

let readerLeft = (): void => process.exit();

/** Exits quietly when the reader closes stdout, as `| head` does. */
export function exitOnClosedStdout(): void {
	process.stdout.on('error', (error: NodeJS.ErrnoException) => {
		if (error.code !== 'EPIPE') throw error;
		readerLeft();
	});
}

/** Keeps the process running after stdout is closed. */
export function ignoreClosedStdout(): void {
	readerLeft = () => undefined;
}

/** One JSON value on one line. */
export function printJson(value: unknown): void {
	process.stdout.write(`${JSON.stringify(value)}\n`);
}

export function printText(text: string): void {
	process.stdout.write(`${text}\n`);
}

export function printRemark(text: string): void {
	process.stderr.write(`${text}\n`);
}
