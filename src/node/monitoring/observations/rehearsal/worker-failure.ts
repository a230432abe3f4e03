/**
 * Turns the error of a worker process into a problem with a cause and a fix.
 *
 * Invariant: a program that cannot be started has its path as the alarm's subject. So it raises one alarm, however
 * many workers need it.
 *
 * Example: /opt/prover loses its execute permission, and the slots gpu0 and gpu1 both fail with EACCES. Both problems
 * have the subject /opt/prover, and advise `chmod +x /opt/prover`.
 */

import { hasCode, isPosterError } from '../../../../domain/errors.ts';
import { limits } from '../../../../domain/limits.ts';
import type { Diagnosis } from '../../../../domain/monitoring/alarms.ts';
import type { Component } from '../../../../domain/monitoring/path.ts';
import { shellCommand } from '../../../../text/shell.ts';
import { lacksMemory } from '../../../proving/workers/lacks-memory.ts';
import { type LocalParts, ownProblem } from './parts.ts';
import type { Problem } from './step.ts';

/** The error and its causes, outermost first. */
function causesOf(error: unknown): readonly Error[] {
	return error instanceof Error ? [error, ...causesOf(error.cause)] : [];
}

/** The messages of the error and its causes, without repeats. */
export function causeText(error: Error): string {
	return causesOf(error)
		.map(({ message }) => message)
		.reduce((text, message) => (text.includes(message) ? text : `${text}: ${message}`))
		.slice(0, limits.errorChars);
}

/** `what` begins the reason, such as "the check worker fails". */
export function workerProblem(
	parts: Pick<LocalParts, 'core'>,
	{ subject, component }: { readonly subject: string; readonly component: Component },
	what: string,
	error: Error,
): Problem {
	const node = parts.core.nameOf(parts.core.self);
	const problem = (reason: string, advice: string): Problem =>
		ownProblem(parts, 'rehearsal-failed', subject, { component, reason: `${reason}: ${causeText(error)}`, advice });
	if (lacksMemory(error)) {
		const advice = `Free memory on ${node}, or raise the memory and task limits of its service. \`dmesg\` lists out-of-memory kills.`;
		return problem(`${what}, probably for lack of memory`, advice);
	}
	const spawnError = causesOf(error).find(isSpawnError);
	if (spawnError !== undefined) {
		const { path } = spawnError;
		return ownProblem(parts, 'rehearsal-failed', path, { ...spawnFacts(spawnError), component, path });
	}
	const advised = causesOf(error).findLast((one) => isPosterError(one) && one.advice !== undefined);
	const advice = isPosterError(advised) ? `${sentence(advised.advice ?? '')} ` : '';
	return problem(
		what,
		`${advice}If the cause is unclear, check the memory of ${node} and the worker's lines in its log.`,
	);
}

type SpawnError = NodeJS.ErrnoException & { readonly path: string };

function isSpawnError(error: NodeJS.ErrnoException): error is SpawnError {
	const isRefused = hasCode(error, 'EACCES') || hasCode(error, 'ENOENT');
	return isRefused && error.syscall?.startsWith('spawn') === true && error.path !== undefined;
}

function spawnFacts({ code, path }: SpawnError): Diagnosis {
	if (code === 'EACCES') {
		const advice = `Run \`${shellCommand(['chmod', '+x', path])}\`.`;
		return { reason: `the program ${path} is not executable`, advice };
	}
	return { reason: `the program ${path} does not exist`, advice: `Install it again at ${path}. No restart is needed.` };
}

/** The worker's advice is in lower case and has no period. */
function sentence(text: string): string {
	return `${text.charAt(0).toUpperCase()}${text.slice(1).replace(/\.?$/, '.')}`;
}
