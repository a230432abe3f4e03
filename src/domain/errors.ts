/**
 * The project's error type. `code` is stable and is used in metric labels, exit codes and tests. `message` says what
 * happened. `advice` says what the operator can do about it. Neither can contain a secret or a control character.
 */
import { safeLines } from '../text/safe-text.ts';

export interface PosterErrorInit {
	readonly cause?: unknown;
	readonly advice?: string | undefined;
	/** Facts about the failure, safe to log: never keys or tokens. */
	readonly meta?: Readonly<Record<string, string | number | boolean | null>>;
}

export class PosterError extends Error {
	override readonly name = 'PosterError';
	readonly code: string;
	readonly advice: string | undefined;
	readonly meta: Readonly<Record<string, string | number | boolean | null>>;

	constructor(code: string, message: string, init: PosterErrorInit = {}) {
		super(safeLines(message), init.cause === undefined ? undefined : { cause: init.cause });
		this.code = code;
		this.advice = init.advice && safeLines(init.advice);
		this.meta = init.meta ?? {};
	}
}

/** True for a `PosterError` with one of the given codes (any code when none is given). */
export function isPosterError(error: unknown, ...codes: readonly string[]): error is PosterError {
	return error instanceof PosterError && (codes.length === 0 || codes.includes(error.code));
}

/** For `catch`: returns an expected error and rethrows a bug. */
export function expected(error: unknown): PosterError {
	if (isPosterError(error)) return error;
	throw error;
}

/** True for a system error with this code, such as `ENOENT`. */
export function hasCode(error: unknown, code: string): boolean {
	return error instanceof Error && 'code' in error && error.code === code;
}

/** For invariants of our own code: a failure is a bug, never bad input. */
export function assert(condition: boolean, message: string): asserts condition {
	if (!condition) throw new Error(`assertion failed: ${message}`);
}
