/** Explains why a worker process failed. */
import { isPosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { AlarmFacts } from '../../base/runtime/alarms.ts';

/** The kernel's OOM killer sends SIGKILL, and Rust aborts when an allocation fails. */
const MEMORY_SIGNALS: ReadonlySet<unknown> = new Set(['SIGKILL', 'SIGABRT']);
const MEMORY_TEXT = /allocate memory|memory allocation|ENOMEM/i;

/** The error and its causes, outermost first. */
function chainOf(error: unknown): readonly Error[] {
	return error instanceof Error ? [error, ...chainOf(error.cause)] : [];
}

export function lacksMemory(error: Error): boolean {
	return chainOf(error).some(
		(one) => MEMORY_TEXT.test(one.message) || ('signal' in one && MEMORY_SIGNALS.has(one.signal)) || isKilled(one),
	);
}

function isKilled(error: Error): boolean {
	return isPosterError(error) && MEMORY_SIGNALS.has(error.meta['signal']);
}

/** The messages of the error and its causes, without repeats. */
export function causeText(error: Error): string {
	return chainOf(error)
		.map(({ message }) => message)
		.reduce((text, message) => (text.includes(message) ? text : `${text}: ${message}`))
		.slice(0, limits.errorChars);
}

/** `what` is the start of a sentence, and `node` is the name of this node. */
export function workerFacts(what: string, node: string, error: Error): AlarmFacts {
	if (lacksMemory(error)) {
		return {
			reason: `${what}, probably for lack of memory: ${causeText(error)}`,
			advice: `Free memory on ${node}, or raise the memory limit of its service. \`dmesg\` lists out-of-memory kills.`,
		};
	}
	const advice = chainOf(error).flatMap((one) => (isPosterError(one) ? (one.advice ?? []) : []));
	return {
		reason: `${what}: ${causeText(error)}`,
		advice: `Check the memory of ${node}, and the worker's lines in its log. ${advice.at(-1) ?? ''}`.trim(),
	};
}
