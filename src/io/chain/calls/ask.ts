/**
 * Makes one call to one full node. These are the rules of the client:
 *
 * 1. Every call ends. It has a timeout, a number of attempts, and a limit on the pauses that it waits for.
 * 2. A due proof comes first. A method that proofs can do without (methods.ts) pauses no other method, and cannot take
 *    every place in the queue. Proving gives it up after two seconds of refusals.
 * 3. Repeated failures of any kind back off (call-queue.ts). A due proof may have only one epoch left, so a node's pause
 *    ends within 16 s, whatever `Retry-After` says. That header binds only commands, and calls with an alternative.
 * 4. A call moves on instead of waiting only if another full node can take it (failover.ts).
 * 5. A call that must run once is repeated by no layer, unless a rate limit has refused it before it ran.
 *
 * The first repeats need no pause, because a load balancer gives them to another daemon. The time in our own queue
 * counts neither towards the timeout nor towards the time for repeats.
 */
import { PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import { isRateLimited, isTurnedAway, mayBeRandom } from '../rpc/errors.ts';
import { isNeeded, isProbe, type Method } from '../rpc/methods.ts';
import type { Call, Pause, Purpose } from './call-queue.ts';
import type { RpcEndpoint, RpcRequest } from './rpc-endpoint.ts';

/** If half of all calls fail, one in a million fails this often in a row. */
export const ATTEMPTS = 20;
/** A call is repeated until its attempts have taken this long. The short time hardly delays a failover. */
const REPEAT_MS = { short: 2_000, long: 120_000 };
/** Proving does without an optional method once its pauses add up to this. */
const OPTIONAL_PAUSES_MS = 1_500;
/** Timeout of a call that the caller can do without, and should not wait for. */
export const BRIEF_CALL_MS = 3_000;
/** A loaded full node may need this many timeouts to list the sectors of one partition, or to send a message. */
const PATIENT_TIMEOUTS = 6;

export interface ChainRequest<T> extends RpcRequest<T> {
	readonly method: Method;
	readonly purpose?: Purpose;
	/** True for further errors that are a proper answer to this call, and so are not repeated. */
	readonly isAnswer?: (error: PosterError) => boolean;
}

export async function ask<T>(endpoint: RpcEndpoint, request: ChainRequest<T>, signal: AbortSignal): Promise<T> {
	const { clock, health, queue } = endpoint;
	const { method, purpose } = request;
	const call: Call = { method, purpose, mayWait: (pause) => mayWait(endpoint, request, pause) };
	let effort: Effort | undefined;
	let failure: PosterError | undefined;
	let spentMs = 0;
	for (let attempt = 1; ; attempt++) {
		const endTurn = await queue.turn(call, signal);
		const start = clock.now();
		effort ??= chooseEffort(endpoint, request);
		try {
			const answer = await endpoint.call({ ...request, timeoutMs: effort.timeoutMs }, signal);
			queue.noteAnswer(method);
			health.noteAnswer(method, clock.now() - start, failure);
			return answer;
		} catch (error) {
			if (signal.aborted || !(error instanceof PosterError)) throw error;
			const isRandom = mayBeRandom(error) && !request.isAnswer?.(error);
			// A limiter may also drop the connection, or answer with an error that we do not know.
			const mayBeLimit = isRandom && health.hasAnswered;
			// But an RPC error may concern only one miner, whose repeats must not pause the others. So only a call's first
			// attempt counts. A probe names no miner, so it always counts.
			const counts = error.code !== 'chain-rpc' || isProbe(method) || (attempt === 1 && effort.mayRepeat);
			if (isTurnedAway(error) || (mayBeLimit && counts)) queue.noteFailure(method, error, endpoint.isForCommand);
			else if (error.code === 'chain-rpc' && !mayBeLimit) queue.noteAnswer(method);
			health.noteFailure(method, error, queue.shutMs);
			// A call with a brief timeout does not show that the method hangs.
			const isHung = error.code === 'chain-timeout' && effort.timeoutMs >= endpoint.timeoutMs;
			if (isHung) health.noteTimeout(method);
			// A node tries again at the next head, but a command would end.
			const hasSecondChance = isHung && attempt === 1 && endpoint.isForCommand && !endpoint.hasAlternative(method);
			if (isRateLimited(error) || (hasSecondChance && effort.mayRepeat)) {
				// Our own repeats may have used up the rate limit, which must not hide the error that caused them.
				if (failure === undefined && attempt < ATTEMPTS) continue;
			} else {
				if (!effort.mayRepeat || !isRandom) throw error;
				failure = error;
				spentMs += clock.now() - start;
				if (attempt < ATTEMPTS && spentMs < repeatMs(endpoint, request)) continue;
			}
			health.noteGivenUp(method);
			throw failure ?? error;
		} finally {
			endTurn();
		}
	}
}

function mayWait(endpoint: RpcEndpoint, { method, purpose, isOnce }: ChainRequest<unknown>, pause: Pause): boolean {
	const { health } = endpoint;
	if (!isOnce && endpoint.hasAlternative(method)) return false;
	// Only `Retry-After` is left of the pause, and that does not bind a call that has nowhere else to go.
	if (endpoint.clock.now() >= pause.until) return true;
	// This is an outage, which must not hold up a start or a command.
	if (!isRateLimited(pause.error) && (!health.hasAnswered || health.status.state === 'down')) return false;
	// While the whole queue pauses, the needed calls wait just as long.
	// A node's wallet has no purpose of its own, but each view waits for it.
	const isProving = purpose === 'proving' || (method === 'WalletHas' && !endpoint.isForCommand);
	const delaysProving = isProving && !isNeeded(method) && pause.scope === method;
	return pause.waitedMs < (delaysProving ? OPTIONAL_PAUSES_MS : limits.rateLimitMs);
}

interface Effort {
	readonly timeoutMs: number;
	readonly mayRepeat: boolean;
}

/** During a method's backoff, its calls are not repeated, and an optional method gets only the brief timeout. */
function chooseEffort(endpoint: RpcEndpoint, request: ChainRequest<unknown>): Effort {
	const { health, timeoutMs } = endpoint;
	const { method } = request;
	const backoff = health.backoffOf(method);
	const mayRepeat = backoff !== 'running' && !request.isOnce;
	const briefMs = backoff === 'running' && !isNeeded(method) ? BRIEF_CALL_MS : request.timeoutMs;
	// On a slow full node, even the simplest call would miss a fixed brief timeout.
	if (briefMs !== undefined) return { mayRepeat, timeoutMs: Math.min(briefMs + health.latencyMs, timeoutMs) };
	if (backoff === 'over' && !isNeeded(method)) health.noteTrial(method, timeoutMs);
	// Another full node gets its chance at a sector list first, but may be just as slow.
	const isSlowList = method === 'StateMinerSectors' && (backoff !== 'none' || !endpoint.hasAlternative(method));
	// The full node may still run a call that we have given up, and the caller's next attempt would then be a second one.
	const isPatient = isSlowList || request.isOnce;
	return { mayRepeat, timeoutMs: isPatient ? PATIENT_TIMEOUTS * timeoutMs : timeoutMs };
}

/**
 * An optional method that fails on an otherwise sound full node is probably broken, and must not delay a proof. A full
 * node that has never answered must not hold up a start or a command.
 */
function repeatMs(endpoint: RpcEndpoint, { method, timeoutMs }: ChainRequest<unknown>): number {
	const { health } = endpoint;
	const isWorthWaiting = timeoutMs === undefined && health.hasAnswered && (isNeeded(method) || health.hasTrouble);
	return isWorthWaiting && !endpoint.hasAlternative(method) ? REPEAT_MS.long : REPEAT_MS.short;
}
