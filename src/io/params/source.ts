/** Sources of parameter files: an HTTP server such as an IPFS gateway, or a local folder. */
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { unescape as percentDecode } from 'node:querystring';
import { hasCode, PosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import type { ParameterFile } from '../../domain/proofs/parameters.ts';
import { unquote } from '../../input/values.ts';
import { failureOf, fetchThroughProxy } from '../../internet/connections.ts';
import { ProxyError } from '../../internet/proxy-rules.ts';
import { answerText, isWebPage } from '../../internet/server-text.ts';

export interface OpenedFile {
	/** The file size, if the source reported it. */
	readonly total: number | undefined;
	/** Where `chunks` starts: the requested offset, or 0 if the source does not support ranges. */
	readonly offset: number;
	readonly chunks: AsyncIterable<Uint8Array>;
}

export interface ParameterSource {
	/** Shown to the operator. */
	readonly name: string;
	/** The environment variable that named this source. */
	readonly variable?: string | undefined;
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
/** A gateway may read a file from its start to find the offset, so a resumed download waits this many times as long. */
const RESUME_PATIENCE = 10;

export interface HttpSourceOptions {
	readonly name: string;
	readonly urlOf: (file: ParameterFile) => string;
	readonly headers?: Readonly<Record<string, string>>;
	/** A request fails after this long without a byte. */
	readonly silenceMs?: number | undefined;
}

/** An IPFS gateway. CIDs are appended to the path of `base`, such as `https://mirror.example.net/ipfs/`. */
export function gatewaySource(base: string, silenceMs?: number): ParameterSource {
	// Credentials and the query may be secret. They must stay out of the name, and `fetch` would quote credentials in its error.
	const url = URL.parse(base);
	const variable = variableOf(base);
	if (url === null) {
		const invalid = new PosterError('params-source-lacks', 'the URL is invalid');
		return { name: 'gateway', variable, open: () => Promise.reject(invalid) };
	}
	const name = `${url.origin}${url.pathname}`;
	const root = name.endsWith('/') ? name : `${name}/`;
	const login = percentDecode(`${url.username}:${url.password}`);
	const headers = login === ':' ? {} : { authorization: `Basic ${Buffer.from(login).toString('base64')}` };
	return { ...httpSource({ name, urlOf: ({ cid }) => `${root}${cid}${url.search}`, headers, silenceMs }), variable };
}

function variableOf(source: string): string | undefined {
	const value = unquote(process.env['IPFS_GATEWAY'] ?? '');
	// A value without a scheme is taken for a folder.
	return value !== '' && resolve(value) === resolve(source) ? 'IPFS_GATEWAY' : undefined;
}

export function httpSource(options: HttpSourceOptions): ParameterSource {
	const { name, urlOf, headers = {}, silenceMs = limits.paramsSilenceMs } = options;
	const open = async (file: ParameterFile, offset: number, signal: AbortSignal): Promise<OpenedFile> => {
		const idleMs = offset > 0 ? silenceMs * RESUME_PATIENCE : silenceMs;
		const fail = (error: unknown): never => {
			signal.throwIfAborted();
			throw sourceError(error as Error, idleMs);
		};
		// With compression, the reported lengths would not match the file.
		const wanted = { ...headers, 'accept-encoding': 'identity', ...(offset > 0 && { range: `bytes=${offset}-` }) };
		const timeouts = { connectTimeout: silenceMs, headersTimeout: idleMs, bodyTimeout: idleMs };
		const response = await fetchThroughProxy(urlOf(file), { headers: wanted, signal }, timeouts).catch(fail);
		const range = rangeOf(response, file, offset);
		if (range === undefined) throw await refusalOf(response).catch(fail);
		async function* chunks(): AsyncGenerator<Uint8Array> {
			try {
				// The body of a 416 response is an error message.
				if (response.status !== HTTP.notSatisfiable) yield* response.body ?? [];
			} catch (error) {
				fail(error);
			}
		}
		return { ...range, chunks: chunks() };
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
	return { name: folder, variable: variableOf(folder), open };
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

function sourceError(error: Error, idleMs: number): PosterError {
	const isSilent = hasCode(error.cause, 'UND_ERR_HEADERS_TIMEOUT') || hasCode(error.cause, 'UND_ERR_BODY_TIMEOUT');
	const isMalformed = error instanceof ProxyError && error.cause === undefined;
	const message = isSilent ? `no data received for ${Math.round(idleMs / 1000)} s` : failureOf(error);
	return new PosterError(isMalformed ? 'params-source-lacks' : 'params-source-failed', message, { cause: error });
}

/** Undefined if the response does not have the file. */
function rangeOf(response: Response, file: ParameterFile, requested: number): Omit<OpenedFile, 'chunks'> | undefined {
	const { status, headers } = response;
	if (status === HTTP.ok) {
		const total = parseLength(headers.get('content-length') ?? '*');
		// A server may give the type of a web page to any file, so the type alone shows nothing.
		const isErrorPage = isWebPage({ status, type: headers.get('content-type') ?? '' }) && (total ?? 0) < file.bytes / 2;
		return isErrorPage ? undefined : { total, offset: 0 };
	}
	// Content-Range is `bytes 100-999/1000` or `bytes 100-999/*`, or `bytes */1000` with status 416.
	const [, start, total] = /^bytes (?:(\d+)-\d+|\*)\/(\d+|\*)$/.exec(headers.get('content-range') ?? '') ?? [];
	const isRequestedRange = status === HTTP.partial && Number(start) === requested;
	// The local file is already at least as long as the remote one.
	const isPastEnd = status === HTTP.notSatisfiable;
	if (total === undefined || !(isRequestedRange || isPastEnd)) return undefined;
	return { total: parseLength(total), offset: requested };
}

/** Quotes the first chunk of the body, and closes the response. */
async function refusalOf({ status, headers, body, url }: Response): Promise<PosterError> {
	const reader = body?.getReader();
	// The body of a wrong range is a part of the file.
	const first = status === HTTP.partial ? undefined : await reader?.read();
	await reader?.cancel();
	const text = answerText({ status, type: headers.get('content-type') ?? '', body: first?.value }, url);
	const isTransient = TRANSIENT.includes(status) || status >= HTTP.serverError;
	const code = isTransient ? 'params-source-failed' : 'params-source-lacks';
	return new PosterError(code, `the source returned ${text}`, { meta: { status } });
}

/** `*` stands for an unknown length. */
function parseLength(text: string): number | undefined {
	if (text === '*') return undefined;
	const value = Number(text);
	if (/^\d+$/.test(text) && value > 0 && value <= limits.paramsFileBytes) return value;
	throw new PosterError('params-source-lacks', `the source reported an invalid length ("${text.slice(0, 32)}")`);
}
