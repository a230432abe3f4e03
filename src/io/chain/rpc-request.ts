/** One HTTP request to a full node. Every call goes through here, so that a probe meets what the chain client would. */
import { type Http, type Post, type Posted, ResponseTooLarge } from '../../ports/http.ts';
import { badResponse, badStatus, rateLimited, rpcError, unreachable } from './errors.ts';
import { bearer, parseRpcMessage, rpcCall } from './json-rpc.ts';

interface FullNodeRequest extends Pick<Post, 'maxBytes' | 'timeoutMs'> {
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
		...bounds,
	};
	const { status, type, body } = await http.post(request, signal).catch((error: Error) => {
		signal.throwIfAborted();
		throw error instanceof ResponseTooLarge ? badResponse(method, error.message) : unreachable(label, error);
	});
	if (status === 401 || status === 403) throw badStatus(label, status);
	if (status === 429) throw rateLimited(method, `HTTP 429 from ${label}`);
	// A proxy's error page can have any status.
	if (type.startsWith('text/html')) throw unreachable(label, new Error('the server returned a web page'));
	if (status !== 200) {
		const error = parseRpcMessage(body.toString())?.error;
		throw error ? rpcError(method, error) : badStatus(label, status);
	}
	return body;
}
