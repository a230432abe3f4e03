/** Sources of parameter files: an HTTP server such as an IPFS gateway, or a local folder. */
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { unescape as percentDecode } from 'node:querystring';
import { PosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import type { ParameterFile } from '../../domain/parameters.ts';
import type { Clock } from '../../ports/clock.ts';
import { fetchThroughProxy } from './proxy.ts';

export interface OpenedFile {
	/** The file size that the source reported. */
	readonly total: number;
	/** Where `chunks` starts: the requested offset, or 0 if the source does not support ranges. */
	readonly offset: number;
	readonly chunks: AsyncIterable<Uint8Array>;
}

export interface ParameterSource {
	/** Shown to the operator. */
	readonly name: string;
	/**
	 * Reads the file from `offset`. Both opening and reading reject with `params-source-lacks` (permanent),
	 * `params-source-failed` (worth a retry) or the signal's reason.
	 */
	open(file: ParameterFile, offset: number, signal: AbortSignal): Promise<OpenedFile>;
}

const HTTP = {
	ok: 200,
	partial: 206,
	conflict: 409,
	notSatisfiable: 416,
	tooManyRequests: 429,
	serverError: 500,
} as const;
/** Statuses worth a retry. A node returns 409 while it is disconnected from the member that has the file. */
const TRANSIENT: readonly number[] = [HTTP.partial, HTTP.conflict, HTTP.tooManyRequests];

export interface HttpSourceOptions {
	readonly name: string;
	readonly urlOf: (file: ParameterFile) => string;
	readonly headers?: Readonly<Record<string, string>>;
	/** A request fails after this long without a byte. */
	readonly silenceMs?: number | undefined;
}

/** An IPFS gateway. CIDs are appended to the path of `base`, such as `https://mirror.example.net/ipfs/`. */
export function gatewaySource(clock: Clock, base: string, silenceMs?: number): ParameterSource {
	// Credentials and the query may be secret. They must stay out of the name, and `fetch` would quote credentials in its error.
	const url = URL.parse(base);
	if (url === null) {
		const invalid = new PosterError('params-source-lacks', 'the URL is invalid');
		return { name: 'gateway', open: () => Promise.reject(invalid) };
	}
	const name = `${url.origin}${url.pathname}`;
	const root = name.endsWith('/') ? name : `${name}/`;
	const login = percentDecode(`${url.username}:${url.password}`);
	const headers = login === ':' ? {} : { authorization: `Basic ${Buffer.from(login).toString('base64')}` };
	return httpSource(clock, { name, urlOf: ({ cid }) => `${root}${cid}${url.search}`, headers, silenceMs });
}

export function httpSource(clock: Clock, options: HttpSourceOptions): ParameterSource {
	const { name, urlOf, headers = {}, silenceMs = limits.paramsSilenceMs } = options;
	const open = async (file: ParameterFile, offset: number, signal: AbortSignal): Promise<OpenedFile> => {
		const idle = new IdleTimeout(clock, silenceMs, signal);
		try {
			const response = await fetchThroughProxy(urlOf(file), {
				// With compression, the reported lengths would not match the file.
				headers: { ...headers, 'accept-encoding': 'identity', ...(offset > 0 && { range: `bytes=${offset}-` }) },
				signal: idle.signal,
			});
			const range = await rangeOrCancel(response, offset);
			// The body of a 416 response is an error message.
			return { ...range, chunks: idle.watch(response.status === HTTP.notSatisfiable ? [] : (response.body ?? [])) };
		} catch (error) {
			idle.end();
			throw idle.reasonOf(error);
		}
	};
	return { name, open };
}

export function folderSource(folder: string): ParameterSource {
	const open = async ({ name }: ParameterFile, offset: number): Promise<OpenedFile> => {
		const path = join(folder, name);
		const info = await stat(path).catch((cause: unknown) => {
			throw unreadable(path, cause);
		});
		const start = Math.min(offset, info.size);
		return { total: info.size, offset: start, chunks: readAll(path, start) };
	};
	return { name: folder, open };
}

async function* readAll(path: string, start: number): AsyncGenerator<Uint8Array> {
	try {
		yield* createReadStream(path, { start, highWaterMark: limits.paramsChunkBytes }) as AsyncIterable<Buffer>;
	} catch (cause) {
		throw unreadable(path, cause);
	}
}

function unreadable(path: string, cause: unknown): PosterError {
	const why = cause instanceof Error && 'code' in cause ? ` (${String(cause.code)})` : '';
	return new PosterError('params-source-lacks', `${path} cannot be read${why}`, { cause });
}

/** Aborts a request that stops delivering bytes. An idle connection could otherwise stay open for hours. */
class IdleTimeout {
	readonly signal: AbortSignal;
	readonly #clock: Clock;
	readonly #silenceMs: number;
	readonly #caller: AbortSignal;
	readonly #stalled = new AbortController();
	#cancel: () => void = () => undefined;

	constructor(clock: Clock, silenceMs: number, caller: AbortSignal) {
		this.#clock = clock;
		this.#silenceMs = silenceMs;
		this.#caller = caller;
		this.signal = AbortSignal.any([caller, this.#stalled.signal]);
		caller.addEventListener('abort', () => this.end(), { once: true });
		this.#restart();
	}

	async *watch(body: AsyncIterable<Uint8Array> | readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
		try {
			for await (const chunk of body) {
				// Time spent writing to disk does not count against the source.
				this.end();
				yield chunk;
				this.#restart();
			}
		} catch (error) {
			throw this.reasonOf(error);
		} finally {
			this.end();
		}
	}

	end(): void {
		this.#cancel();
	}

	reasonOf(error: unknown): unknown {
		if (this.#caller.aborted) return this.#caller.reason;
		if (error instanceof PosterError) return error;
		const cause = error instanceof Error && error.cause instanceof Error ? error.cause : error;
		return new PosterError('params-source-failed', cause instanceof Error ? cause.message : String(cause), { cause });
	}

	#restart(): void {
		this.#cancel();
		this.#cancel = this.#clock.after(this.#silenceMs, () =>
			this.#stalled.abort(
				new PosterError('params-source-failed', `no data received for ${Math.round(this.#silenceMs / 1000)} s`),
			),
		);
	}
}

async function rangeOrCancel(response: Response, requested: number): Promise<{ total: number; offset: number }> {
	try {
		return readRange(response, requested);
	} catch (error) {
		await response.body?.cancel();
		throw error;
	}
}

function readRange({ status, headers }: Response, requested: number): { total: number; offset: number } {
	if (status === HTTP.ok) {
		return { total: parseLength(headers.get('content-length') ?? ''), offset: 0 };
	}
	// Content-Range is `bytes 100-999/1000`, or `bytes */1000` with status 416.
	const [, start, total] = /^bytes (?:(\d+)-\d+|\*)\/(\d+)$/.exec(headers.get('content-range') ?? '') ?? [];
	const isRequestedRange = status === HTTP.partial && Number(start) === requested;
	// The local file is already at least as long as the remote one.
	const isPastEnd = status === HTTP.notSatisfiable;
	if (total !== undefined && (isRequestedRange || isPastEnd)) return { total: parseLength(total), offset: requested };
	const isTransient = TRANSIENT.includes(status) || status >= HTTP.serverError;
	const code = isTransient ? 'params-source-failed' : 'params-source-lacks';
	throw new PosterError(code, `the source returned HTTP ${status}`, { meta: { status } });
}

function parseLength(text: string): number {
	const value = Number(text);
	if (/^\d+$/.test(text) && value > 0 && value <= limits.paramsFileBytes) return value;
	throw new PosterError('params-source-lacks', `the source reported an invalid length ("${text.slice(0, 32)}")`);
}
