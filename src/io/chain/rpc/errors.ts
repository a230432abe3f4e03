/**
 * Maps full node failures to chain port errors. go-jsonrpc returns method errors with HTTP 200, protocol errors with
 * 400 or 500 and a JSON body, and a bare 401 for a bad token.
 */
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import type { Step } from '../../../domain/monitoring/setup.ts';
import { failureOf } from '../../../internet/connections.ts';
import { ProxyError } from '../../../internet/proxy-rules.ts';
import { type Answer, answerText, isWebPage } from '../../../internet/server-text.ts';
import { actorRefusal, isOutOfGas } from './actor-refusal.ts';
import { INVALID_PARAMS, METHOD_NOT_FOUND } from './json-rpc.ts';

/**
 * The JSON-RPC codes with which an older Forest refuses a token, even with HTTP 200. Forest 0.38 answers like Lotus.
 * -32600 normally means a malformed request, which this client never sends.
 */
const REFUSING_CODES: readonly number[] = [-32600, 401, 403];
const TOKEN_SOURCES =
	'Lotus has `lotus auth create-token --perm PERMISSION`, Forest has `forest-cli auth create-token --perm PERMISSION`, and Venus writes ~/.venus/token at every start.';
const NEW_TOKEN = `Save a new token in the token_file of that full node under [chain]. It needs read permission, or write for a submitter with a key file, or sign for wallet = "node". ${TOKEN_SOURCES} Forest's tokens expire after two months unless you set --expire-in.`;
const FAILING_ADVICE =
	"Check the full node's log. If this address is a load balancer, list each daemon behind it in chain.url and chain.fallback instead, and run `poster-node reload`.";
/** JSON-RPC's own code, and Ankr's for a method that it has disabled. */
const MISSING_METHOD_CODES: readonly unknown[] = [METHOD_NOT_FOUND, -32075];
const ERROR_TEXT_MAX = 2000;
/** The limiters of `lotus-gateway` (`gateway/node.go`), and the usual words of others. */
const GATEWAY_LIMIT = /^(server busy|connection limited)\. |rate.?limit|too many requests/i;
/** The full node has run the message of an estimate, and the message failed. */
const EXECUTION_FAILED = /message execution failed|out of gas/;
/** Errors that a healthy full node returns too: for an unknown actor, a failed estimate, or a message that its mpool refuses. */
const ANSWERS = [
	/actor (\w+ )?not found|actor code is not|unknown actor code|failed to lookup the id address/i,
	EXECUTION_FAILED,
	/already (exists|in mempool)|too low|gas price is lower|enough funds/,
];

/** True if the full node did not respond. */
export function isUnreachable(error: unknown): boolean {
	return isPosterError(error, 'chain-unreachable', 'chain-timeout');
}

export function isRateLimited(error: unknown): boolean {
	return isPosterError(error) && error.meta['isRateLimited'] === true;
}

/** True if a rate limit or a proxy has answered in place of the full node. */
export function isTurnedAway(error: PosterError): boolean {
	return isRateLimited(error) || error.meta['httpStatus'] !== undefined;
}

/** True if the failure is specific to this full node, so another one may succeed. */
export function mayFailOver(error: unknown): boolean {
	return isUnreachable(error) || isPosterError(error, 'chain-network', 'chain-permission', 'chain-bad-answer');
}

/** True if an immediate repeat of the call may succeed. A timeout is too slow to repeat, and a rate limit needs a pause. */
export function mayBeRandom(error: unknown): error is PosterError {
	if (!isPosterError(error, 'chain-rpc', 'chain-unreachable') || isRateLimited(error)) return false;
	if (isMissingMethod(error) || error.meta['rpcCode'] === INVALID_PARAMS) return false;
	return !ANSWERS.some((text) => text.test(error.message));
}

export function isMissingMethod(error: unknown): boolean {
	return isPosterError(error, 'chain-rpc') && MISSING_METHOD_CODES.includes(error.meta['rpcCode']);
}

/** The error's advice in machine-readable form, if it has one. For example, `import` with a sender as its target. */
export function stepOf({ meta: { step, target } }: PosterError): Step {
	return { ...(step && { step }), ...(target && { target }) } as Step;
}

/** True if the full node's error text matches. */
export function isRpcError(error: unknown, text: RegExp): error is PosterError {
	return isPosterError(error, 'chain-rpc') && text.test(error.message);
}

/**
 * Prefers an RPC error to a refused token, and a refused token to a transport error. A missing method comes last, because
 * it would hide why the full node that has the method failed.
 *
 * A failed execution comes first. If a sick full node's error hid it, we would pay for a message that we know will fail.
 * A full node with damaged state fails the execution too, so the actor's own refusal goes before that.
 */
export function mostInformative(all: readonly unknown[]): unknown {
	const executions = all.filter((error) => isRpcError(error, EXECUTION_FAILED));
	const execution = executions.find(actorRefusal) ?? executions.find(isOutOfGas) ?? executions[0];
	if (execution !== undefined) return execution;
	const errors = all.every(isMissingMethod) ? all : all.filter((error) => !isMissingMethod(error));
	const of = (...codes: string[]): unknown => errors.find((error) => isPosterError(error, ...codes));
	return of('chain-rpc', 'chain-outbid') ?? of('chain-permission') ?? errors.find(isRateLimited) ?? errors.at(-1);
}

export function wrongNetwork(url: string, found: string, network: string): PosterError {
	return new PosterError('chain-network', `the full node at ${url} is on ${found}, but the roster is for ${network}`, {
		advice: `Check chain.url and the home: this node needs a full node on ${network}. If every full node of the mesh is on ${found}, see docs/setup.md#change-the-network.`,
		meta: { url, found, network },
	});
}

export function unreachable(url: string, cause: Error): PosterError {
	const advice =
		cause instanceof ProxyError
			? `Check ${cause.variable}. To reach this full node directly, add its host to NO_PROXY.`
			: 'Check that the full node is running and listening on this address, and that the URL ends in /rpc/v1.';
	return new PosterError('chain-unreachable', `the full node at ${url} cannot be reached: ${failureOf(cause)}`, {
		cause,
		advice,
		meta: { url },
	});
}

export function rateLimited(method: string, why: string, retryAfterMs = 0): PosterError {
	return new PosterError('chain-unreachable', `a rate limit of the full node refused ${method}: ${why}`, {
		advice: 'Raise the limit of the gateway or proxy, or add another full node to chain.fallback.',
		meta: { method, isRateLimited: true, retryAfterMs },
	});
}

export function throttled(url: string, cause: PosterError): PosterError {
	const message = `the full node at ${url} limits our rate, which slows every call. Example: ${cause.message}`;
	return new PosterError('chain-rpc', message, { cause, advice: cause.advice, meta: { url, optional: true } });
}

export function slow(url: string, evidence: string): PosterError {
	return new PosterError('chain-rpc', `the full node at ${url} is slow: it ${evidence}`, {
		advice: "Check the full node's load and disk, or add another one to chain.fallback.",
		meta: { url, optional: true },
	});
}

export function timedOut(url: string, method: string, timeoutMs: number): PosterError {
	return new PosterError('chain-timeout', `the full node at ${url} did not answer ${method} in ${timeoutMs} ms`, {
		advice: 'The full node may be overloaded, syncing or cut off. Check its log, or add another one to chain.fallback.',
		meta: { url, method, timeoutMs },
	});
}

export function badResponse(method: string, why: string, cause?: unknown): PosterError {
	return new PosterError('chain-bad-answer', `invalid response from the full node to ${method}: ${why}`, {
		cause,
		advice: 'Check that the URL points to a current version of Lotus, Forest or Venus.',
		meta: { method },
	});
}

export function missingMethods(url: string, methods: readonly string[]): PosterError {
	const message = `the full node at ${url} cannot serve a deadline, because it lacks ${methods.join(', ')}`;
	return new PosterError('chain-rpc', message, {
		advice:
			'A Lotus gateway lacks these methods, and a proxy may block them. In [chain], name the API of a Lotus, Forest or Venus daemon instead, and run `poster-node reload`.',
		meta: { url, methods: methods.join(',') },
	});
}

export function missingWanted(url: string, methods: readonly string[]): PosterError {
	const message = `the full node at ${url} does not serve ${methods.join(', ')}. Proofs still land, but fees, recoveries or monitoring may suffer`;
	return new PosterError('chain-rpc', message, {
		advice: `Check the full node's log. If it is behind a proxy, allow ${methods.join(' and ')} there.`,
		meta: { url, methods: methods.join(','), optional: true },
	});
}

export function flaky(url: string, cause: PosterError): PosterError {
	const message = `the full node at ${url} fails some calls at random. Example: ${cause.message}`;
	return new PosterError('chain-rpc', message, { cause, advice: FAILING_ADVICE, meta: { url, optional: true } });
}

export function failing(url: string, cause: PosterError): PosterError {
	const message = `the full node at ${url} fails too many calls to serve a deadline. Example: ${cause.message}`;
	return new PosterError('chain-rpc', message, { cause, advice: FAILING_ADVICE, meta: { url } });
}

export function unusableState(url: string, method: string, cause: Error): PosterError {
	return new PosterError('chain-rpc', `the full node at ${url} fails ${method}: ${cause.message}`, {
		cause,
		advice: "Check the full node's log and its sync. A lite node cannot serve a deadline.",
		meta: { url, methods: method, step: 'sync' },
	});
}

export function behind(url: string, epochs: number): PosterError {
	return new PosterError('chain-rpc', `the full node at ${url} is ${epochs} epochs behind another one`, {
		advice: 'Check its sync, peers, disk and version.',
		meta: { url, step: 'sync' },
	});
}

export function missingPermission(token: string, needed: string): PosterError {
	return new PosterError('chain-permission', `${token} has no ${needed} permission`, { advice: tokenAdvice(needed) });
}

/** The token in use works, but the one in its file does not. */
export function staleTokenFile(cause: PosterError): PosterError {
	const message = `the running node keeps its old token, but the token file would fail the next start: ${cause.message}`;
	return new PosterError('chain-token', message, { cause, advice: cause.advice });
}

function tokenAdvice(needed: string): string {
	return `Save a token with ${needed} permission (--perm ${needed}) in the token_file of that full node under [chain]. ${TOKEN_SOURCES}`;
}

/** Lotus refuses a token with a bare 401, and a proxy may use 403. But a 403 with a web page comes from a firewall. */
export function refusesToken(answer: Answer): boolean {
	return answer.status === 401 || (answer.status === 403 && !isWebPage(answer));
}

/** An HTTP response without a JSON-RPC message. Unless it refuses the token, it comes from a proxy or another server. */
export function badStatus(url: string, answer: Answer, href = url): PosterError {
	const text = answerText(answer, href);
	if (refusesToken(answer)) {
		const message = `the full node at ${url} refused the token (${text})`;
		return new PosterError('chain-permission', message, { advice: NEW_TOKEN, meta: { url } });
	}
	return new PosterError('chain-unreachable', `the full node at ${url} answered with ${text}`, {
		advice:
			'Check that the full node is running, that the URL ends in /rpc/v1, and that no proxy or firewall before it refuses this machine.',
		meta: { url, httpStatus: answer.status },
	});
}

/** Converts a JSON-RPC error and keeps its code and text. */
export function rpcError(method: string, error: { readonly code: number; readonly message: string }): PosterError {
	const text = error.message.slice(0, ERROR_TEXT_MAX);
	const meta = { method, rpcCode: error.code };
	if (GATEWAY_LIMIT.test(text)) return rateLimited(method, text);
	// Venus writes two spaces, and Forest includes the namespace.
	const needed = /^missing permission to invoke '[\w.]+' +\(need '(\w+)'\)/.exec(text)?.[1];
	if (needed !== undefined) {
		const advice = tokenAdvice(needed);
		return new PosterError('chain-permission', text, { advice, meta });
	}
	if (REFUSING_CODES.includes(error.code)) {
		return new PosterError('chain-permission', `the full node refused ${method}: ${text}`, { advice: NEW_TOKEN, meta });
	}
	// A start of Venus locks its wallet (`pkg/wallet/dsbackend.go`).
	if (method === 'WalletSignMessage' && text.endsWith(' is locked')) {
		const advice = 'Run `venus wallet unlock` on the full node. Venus locks its wallet at every start.';
		return new PosterError('chain-rpc', text, { advice, meta: { ...meta, isLocked: true } });
	}
	const advice = 'Check that the URL points to a full node, and not to a miner or a Lotus gateway.';
	return new PosterError('chain-rpc', text, { meta, ...(MISSING_METHOD_CODES.includes(error.code) && { advice }) });
}
