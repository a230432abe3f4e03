/**
 * The control API: HTTP on a loopback port. Clients authenticate with a token from a file that only the node's user can
 * read. The Host check prevents DNS rebinding. Each feature registers its own routes before the server listens.
 */

import { createHash, randomBytes, timingSafeEqual } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { type Context, Hono, type MiddlewareHandler } from 'hono';
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import type { Http } from '../../../ports/http.ts';
import type { Log } from '../../../ports/log.ts';
import { writeFileAtomic } from '../home/files.ts';
import type { ControlErrorBody, ControlFile } from './bodies.ts';

type ErrorStatus = 400 | 404 | 409 | 413 | 503;

export class ControlServer {
	/** Features add theirs with `serve`. */
	readonly routes = new Hono();
	/** These need no token, and `metrics.address` may offer them to a network. They change nothing and show no secret. */
	readonly publicRoutes = new Hono();
	readonly #closing = new AbortController();
	/** Aborts when the server closes. */
	readonly closing: AbortSignal = this.#closing.signal;
	readonly #log: Log;
	readonly #http: Pick<Http, 'listen'>;
	readonly #statuses: Record<string, ErrorStatus> = { 'control-request': 400, 'control-body': 413 };

	constructor(log: Log, http: Pick<Http, 'listen'>) {
		this.#log = log;
		this.#http = http;
	}

	/** Sets the HTTP status of error codes. The default is 503 for `store-…` and `chain-…`, and otherwise 409. */
	setStatuses(byCode: Readonly<Record<string, ErrorStatus>>): void {
		Object.assign(this.#statuses, byCode);
	}

	/**
	 * Listens on a loopback `host:port` and writes control.json to `file`. `close` is idempotent, ends open streams and
	 * removes the file. Rejects `port-in-use`, `control-address`.
	 */
	async listen(address: string, file: string): Promise<{ readonly url: string; close(): Promise<void> }> {
		const token = randomBytes(32).toString('hex');
		const hosts = new Set<string>();
		const app = new Hono()
			.onError((error, context) => this.#answerError(error, context))
			.notFound((context) =>
				context.json(errorBody('control-not-found', 'no such path; see docs/development/control-api.md'), 404),
			)
			.use(checkHost(hosts))
			.route('/', this.publicRoutes)
			.use(checkToken(token))
			.route('/', this.routes);
		const listener = await this.#http.listen(app, 'control.address', address).catch(explainAddress);
		const host = address.slice(0, address.lastIndexOf(':'));
		for (const name of [host, '127.0.0.1', 'localhost', '[::1]']) hosts.add(`${name}:${listener.port}`);
		const url = `http://${host}:${listener.port}`;
		const content: ControlFile = { url, token, pid: process.pid };
		await writeFileAtomic(file, `${JSON.stringify(content)}\n`, 0o600);
		const close = async (): Promise<void> => {
			this.#closing.abort();
			await rm(file, { force: true });
			await listener.close();
		};
		return { url, close };
	}

	/** Any error without a code is a bug, and only the log gets its details. */
	#answerError(error: Error, context: Context): Response {
		if (error instanceof PosterError) {
			const status = this.#statuses[error.code] ?? (/^(store|chain)-/.test(error.code) ? 503 : 409);
			return context.json(errorBody(error.code, error.message, error.advice), status);
		}
		this.#log.error({ error, path: context.req.path }, 'control request failed');
		return context.json(errorBody('internal', "the request failed; see the node's log"), 500);
	}
}

export function errorBody(code: string, message: string, advice: string | null = null): ControlErrorBody {
	return { error: { code, message, advice } };
}

function checkHost(hosts: ReadonlySet<string>): MiddlewareHandler {
	return async (context, next) => {
		if (hosts.has(context.req.header('host') ?? '')) return next();
		return context.json(errorBody('control-host', 'the Host header is not the address of this API'), 403);
	};
}

/** Compares digests in constant time, so timing reveals neither the token nor its length. */
function checkToken(token: string): MiddlewareHandler {
	const wanted = digest(`Bearer ${token}`);
	return async (context, next) => {
		if (timingSafeEqual(digest(context.req.header('authorization') ?? ''), wanted)) return next();
		const advice = "Send the token from control.json in the node's home as Authorization: Bearer <token>.";
		return context.json(errorBody('control-token', 'the token is missing or wrong', advice), 401);
	};
}

function digest(text: string): Buffer {
	return createHash('sha256').update(text).digest();
}

function explainAddress(error: unknown): never {
	if (!isPosterError(error, 'config-invalid')) throw error;
	throw new PosterError('control-address', error.message, {
		advice: 'Set control.address to a loopback address with a port above 1023, or port 0 for a free port.',
	});
}
