/** Validates a parameter file on disk. The cheap checks come first: verifying key, then length, then digest. */

import { basename } from 'node:path';
import { hasCode, PosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import type { ParameterFile } from '../../domain/proofs/parameters.ts';
import { mounts } from '../../mounts/index.ts';
import { FileDigest } from './file-digest.ts';

/** Uncompressed point sizes of the sections after the verifying key: h, l, a and b_g1 in G1, then b_g2 in G2. */
const SECTION_POINT_BYTES = [96, 96, 96, 96, 192] as const;
const COUNT_BYTES = 4;

/** Returns fewer bytes only at the end of the file. */
type ReadAt = (position: number, length: number) => Promise<Buffer>;

/** Bytes digested so far; `total` is the length of the file. */
export type OnBytes = (done: number, total: number) => void;

/**
 * Resolves when the file is the published one. Rejects `params-missing`, `params-truncated`, `params-circuit`,
 * `params-digest`, `params-io`, or the signal's reason.
 */
export async function inspectParameterFile(
	path: string,
	file: ParameterFile,
	onBytes: OnBytes,
	signal: AbortSignal,
): Promise<void> {
	const size = await sizeOf(path);
	const read = readerOf(path);
	try {
		const headBytes = file.head?.bytes ?? 0;
		if (size >= headBytes) new FileDigest(file).update(await read(0, headBytes));
		const wanted = file.head === undefined ? file.bytes : await countedBytes(read, headBytes, size);
		if (size < wanted) throw truncated(path, size, wanted);
		const digest = new FileDigest(file);
		await digestFile(read, digest, (done) => onBytes(done, size), signal);
		digest.check();
	} catch (error) {
		throw ioError(path, error);
	}
}

/**
 * A quick check that also works for test parameters. The file must start with the key in `keyPath` and be as long as
 * its point counts require. Rejects like `inspectParameterFile`, but never with `params-digest`.
 */
export async function checkParameterLayout(path: string, keyPath: string): Promise<void> {
	const size = await sizeOf(path);
	const read = readerOf(path);
	try {
		const key = await mounts.readFile(keyPath);
		if (size >= key.length && !key.equals(await read(0, key.length))) throw keyMismatch(path, keyPath);
		const wanted = await countedBytes(read, key.length, size);
		if (size < wanted) throw truncated(path, size, wanted);
	} catch (error) {
		throw ioError(path, error);
	}
}

/** Feeds all of a file into `digest`. */
export async function digestFile(
	read: ReadAt,
	digest: FileDigest,
	onBytes: (done: number) => void,
	signal: AbortSignal,
): Promise<void> {
	for (;;) {
		signal.throwIfAborted();
		const chunk = await read(digest.bytes, limits.paramsChunkBytes);
		if (chunk.length === 0) return;
		digest.update(chunk);
		onBytes(digest.bytes);
	}
}

/** Wraps a file system error with advice. Returns other errors unchanged. */
export function ioError(path: string, error: unknown): unknown {
	if (error instanceof PosterError || !(error instanceof Error) || !('code' in error)) return error;
	return new PosterError('params-io', `${path}: ${error.message}`, {
		cause: error,
		advice: "Check the folder's disk, permissions and free space.",
		meta: { path, code: String(error.code) },
	});
}

/** Opens the file, so that one without read permission fails here. */
async function sizeOf(path: string): Promise<number> {
	try {
		return (await mounts.read(path, 0, 0)).info.size;
	} catch (error) {
		if (!hasCode(error, 'ENOENT')) throw ioError(path, error);
		throw new PosterError('params-missing', `${path} does not exist`, {
			cause: error,
			advice: 'Run `poster-node params fetch`.',
			meta: { path },
		});
	}
}

export function readerOf(path: string): ReadAt {
	return async (position, length) => (await mounts.read(path, position, length)).bytes;
}

/** The minimum file length implied by the readable point counts. The digest check detects corrupt counts. */
async function countedBytes(read: ReadAt, headBytes: number, size: number): Promise<number> {
	let end = headBytes;
	for (const pointBytes of SECTION_POINT_BYTES) {
		if (end + COUNT_BYTES > size) return end + COUNT_BYTES;
		// The file may have shrunk meanwhile.
		const count = Buffer.concat([await read(end, COUNT_BYTES)], COUNT_BYTES);
		end += COUNT_BYTES + count.readUInt32BE() * pointBytes;
	}
	return end;
}

function truncated(path: string, size: number, wanted: number): PosterError {
	return new PosterError('params-truncated', `${path} is truncated: ${size} bytes of at least ${wanted}`, {
		advice: `Remove it, or rename it to ${path}.part to resume the download. Then run \`poster-node params fetch\`.`,
		meta: { path, size, wanted },
	});
}

function keyMismatch(path: string, keyPath: string): PosterError {
	return new PosterError('params-circuit', `${path} does not begin with the verifying key ${basename(keyPath)}`, {
		advice:
			'The two files come from different circuits or setups. Run `poster-node params verify` to check them against the published digests.',
		meta: { path },
	});
}
