/** One HTTP request to a full node. Every call goes through here, so that a probe meets what the chain client would. */
import { answerText, isWebPage } from '../../../internet/server-text.ts';
import { type Http, type Post, type Posted, ResponseTooLarge } from '../../../ports/http.ts';
import { badResponse, badStatus, isMissingMethod, rateLimited, refusesToken, rpcError, unreachable } from './errors.ts';
import { bearer, parseRpcMessage, rpcCall } from './json-rpc.ts';

interface FullNodeRequest extends Pick<Post, 'maxBytes' | 'timeoutMs' | 'isOnce'> {
	readonly href: string;
	/** Safe to log. */
	readonly label: string;
	readonly token?: string | undefined;
	/** Without the prefix `Filecoin.`. */
	readonly method: string;
	readonly params: readonly unknown[];
}

/** A Sophon gateway forwards a request to Venus only if it names this namespace (sophon-gateway `proxy/mod.go`). */
export function fullNodeHeaders(token: string | undefined): Record<string, string> {
	return { ...bearer(token), 'x-venus-api-namespace': 'v1.FullNode' };
}

/** Returns the undecoded response. Rejects with the errors of the chain port, or with the signal's reason. */
export async function postToFullNode(
	http: Pick<Http, 'post'>,
	{ href, label, token, method, params, ...bounds }: FullNodeRequest,
	signal: AbortSignal,
): Promise<Posted['body']> {
	const request = {
		url: href,
		headers: fullNodeHeaders(token),
		json: rpcCall(`Filecoin.${method}`, params),
		mayUseProxy: true,
		...bounds,
	};
	const response = await http.post(request, signal).catch((error: Error) => {
		signal.throwIfAborted();
		throw error instanceof ResponseTooLarge ? badResponse(method, error.message) : unreachable(label, error);
	});
	const { status, body } = response;
	if (status === 200 && !isWebPage(response)) return body;
	// The header may also hold a date. That counts as none, because the server's clock may differ from ours.
	const retryAfterMs = Math.round(Number(response.retryAfter) * 1000) || 0;
	const isRateLimit = status === 429 || (status === 503 && retryAfterMs > 0);
	if (isRateLimit) throw rateLimited(method, `${label} answered with ${answerText(response, href)}`, retryAfterMs);
	const error = parseRpcMessage(body.toString())?.error;
	const refusal = error ? rpcError(method, error) : undefined;
	// A hosted endpoint may send 403 for a method that it has disabled, and then no token would help.
	if (refusal !== undefined && (isMissingMethod(refusal) || !refusesToken(response))) throw refusal;
	throw badStatus(label, response, href);
}
