/**
 * Makes one call to one full node: it waits for its turn, and is repeated after a rate limit or an error that may be
 * random. The full node's record (health.ts) decides how long we keep trying, and learns the outcome of each attempt.
 *
 * A repeat needs no pause, because a load balancer gives it to another daemon. The time in our own queue counts neither
 * towards the timeout nor towards the time for repeats.
 */
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import { isRateLimited, mayBeRandom, rateLimited } from '../rpc/errors.ts';
import { isNeeded, isUrgent, type Method } from '../rpc/methods.ts';
import type { RpcEndpoint, RpcRequest } from './rpc-endpoint.ts';

/** If half of all calls fail, one in a million fails this often in a row. */
export const ATTEMPTS = 20;
/** A call is repeated until its attempts have taken this long. The short time hardly delays a failover. */
const REPEAT_MS = { short: 2_000, long: 120_000 };
/** After all attempts have failed, each call of that method gets one attempt for this long. The full node may be down. */
const BACKOFF_MS = 10_000;
/** Timeout of a call that the caller can do without, and should not wait for. */
export const BRIEF_CALL_MS = 3_000;
/**
 * After a method that proofs do not need has timed out twice in a row, its timeout is `BRIEF_CALL_MS` for this long. With
 * dozens of miners, its hung calls would otherwise take all of `limits.chainCalls`.
 */
const HUNG_BACKOFF_MS = 120_000;
/** A loaded full node may need this many timeouts to list the sectors of one partition, or to send a message. */
const PATIENT_TIMEOUTS = 6;

export interface ChainRequest<T> extends RpcRequest<T> {
	readonly method: Method;
	/** True for further errors that are a proper answer to this call, and so are not repeated. */
	readonly isAnswer?: (error: PosterError) => boolean;
	/** The call is not safe to run twice. Only a rate limit, which refuses it before it runs, leads to a repeat. */
	readonly isOnce?: boolean;
}

export async function ask<T>(endpoint: RpcEndpoint, request: ChainRequest<T>, signal: AbortSignal): Promise<T> {
	const { clock, health } = endpoint;
	const { method } = request;
	let effort: Effort | undefined;
	let failure: PosterError | undefined;
	let attempts = 0;
	let timeouts = 0;
	let spentMs = 0;
	for (;;) {
		const shouldMoveOn = health.queue.isPaused && health.hasAlternative() && !request.isOnce;
		if (shouldMoveOn) throw rateLimited(method, `calls to ${endpoint.url} are paused`);
		const endTurn = await health.queue.turn(isUrgent(method), signal);
		const start = clock.now();
		effort ??= chooseEffort(endpoint, request);
		try {
			const answer = await endpoint.call({ ...request, timeoutMs: effort.timeoutMs }, signal);
			health.noteAnswer(method, clock.now() - start, failure);
			return answer;
		} catch (error) {
			if (signal.aborted || !(error instanceof PosterError)) throw error;
			if (isRateLimited(error)) {
				const mayWait = health.noteRateLimit(error);
				// Our own repeats have used up the rate limit, which must not hide the error that caused them.
				if (failure !== undefined) break;
				if (mayWait) continue;
				throw error;
			}
			noteFailure(endpoint, request, effort, error);
			const hasSecondChance = endpoint.repeatsTimeout && effort.mayRepeat && !health.hasAlternative();
			if (hasSecondChance && error.code === 'chain-timeout' && ++timeouts === 1) continue;
			if (!effort.mayRepeat || !mayBeRandom(error) || request.isAnswer?.(error)) throw error;
			failure = error;
		} finally {
			endTurn();
		}
		spentMs += clock.now() - start;
		if (++attempts === ATTEMPTS || spentMs >= repeatMs(endpoint, request)) break;
	}
	health.backoffUntil.set(method, clock.now() + BACKOFF_MS);
	throw failure;
}

interface Effort {
	readonly timeoutMs: number;
	readonly mayRepeat: boolean;
}

/** During a method's backoff, its calls are not repeated, and an optional method gets only the brief timeout. */
function chooseEffort({ clock, health, timeoutMs }: RpcEndpoint, request: ChainRequest<unknown>): Effort {
	const { method } = request;
	const now = clock.now();
	const backoffUntil = health.backoffUntil.get(method);
	const isBackingOff = now < (backoffUntil ?? now);
	const mayRepeat = !isBackingOff && !request.isOnce;
	const briefMs = isBackingOff && !isNeeded(method) ? BRIEF_CALL_MS : request.timeoutMs;
	// On a slow full node, even the simplest call would miss a fixed brief timeout.
	if (briefMs !== undefined) return { mayRepeat, timeoutMs: Math.min(briefMs + health.latencyMs, timeoutMs) };
	const hasFailedBefore = backoffUntil !== undefined;
	// This call alone tests whether the optional method works again.
	if (hasFailedBefore && !isNeeded(method)) health.backoffUntil.set(method, now + timeoutMs);
	// Another full node gets its chance at a sector list first, but may be just as slow.
	const isSlowList = method === 'StateMinerSectors' && (hasFailedBefore || !health.hasAlternative());
	// The full node may still run a call that we have given up, and the caller's next attempt would then be a second one.
	const isPatient = isSlowList || request.isOnce;
	return { mayRepeat, timeoutMs: isPatient ? PATIENT_TIMEOUTS * timeoutMs : timeoutMs };
}

/**
 * An optional method that fails on an otherwise sound full node is probably broken, and must not delay a proof. A full
 * node that has never answered must not hold up a start or a command.
 */
function repeatMs({ health }: RpcEndpoint, { method, timeoutMs }: ChainRequest<unknown>): number {
	const isWorthWaiting = timeoutMs === undefined && health.hasAnswered && (isNeeded(method) || health.hasTrouble);
	return isWorthWaiting && !health.hasAlternative() ? REPEAT_MS.long : REPEAT_MS.short;
}

function noteFailure(
	endpoint: RpcEndpoint,
	{ method }: ChainRequest<unknown>,
	effort: Effort,
	error: PosterError,
): void {
	const { clock, health } = endpoint;
	health.noteFailure(method, error);
	// A call with a brief timeout does not show that the method hangs.
	if (!isPosterError(error, 'chain-timeout') || effort.timeoutMs < endpoint.timeoutMs) return;
	const isHung = health.backoffUntil.has(method) && !isNeeded(method);
	health.backoffUntil.set(method, clock.now() + (isHung ? HUNG_BACKOFF_MS : 0));
}
