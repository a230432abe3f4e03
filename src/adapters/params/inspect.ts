/** Validates a parameter file on disk. The cheap checks come first: verifying key, then length, then digest. */
import { type FileHandle, open, readFile } from 'node:fs/promises';
import { basename } from 'node:path';
import { hasCode, PosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import type { ParameterFile } from '../../domain/parameters.ts';
import { FileDigest } from './file-digest.ts';

/** Uncompressed point sizes of the sections after the verifying key: h, l, a and b_g1 in G1, then b_g2 in G2. */
const SECTION_POINT_BYTES = [96, 96, 96, 96, 192] as const;
const COUNT_BYTES = 4;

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
	const handle = await openParameterFile(path);
	try {
		const { size } = await handle.stat();
		const headBytes = file.head?.bytes ?? 0;
		if (size >= headBytes) new FileDigest(file).update(await readHead(handle, headBytes));
		const wanted = file.head === undefined ? file.bytes : await countedBytes(handle, headBytes, size);
		if (size < wanted) throw truncated(path, size, wanted);
		const digest = new FileDigest(file);
		await digestFile(handle, digest, (done) => onBytes(done, size), signal);
		digest.check();
	} catch (error) {
		throw ioError(path, error);
	} finally {
		await handle.close();
	}
}

/**
 * A quick check that also works for test parameters. The file must start with the key in `keyPath` and be as long as
 * its point counts require. Rejects like `inspectParameterFile`, but never with `params-digest`.
 */
export async function checkParameterLayout(path: string, keyPath: string): Promise<void> {
	const handle = await openParameterFile(path);
	try {
		const key = await readFile(keyPath);
		const { size } = await handle.stat();
		if (size >= key.length && !key.equals(await readHead(handle, key.length))) throw keyMismatch(path, keyPath);
		const wanted = await countedBytes(handle, key.length, size);
		if (size < wanted) throw truncated(path, size, wanted);
	} catch (error) {
		throw ioError(path, error);
	} finally {
		await handle.close();
	}
}

/** Feeds all of a file into `digest`. */
export async function digestFile(
	handle: FileHandle,
	digest: FileDigest,
	onBytes: (done: number) => void,
	signal: AbortSignal,
): Promise<void> {
	const buffer = Buffer.allocUnsafe(limits.paramsChunkBytes);
	for (;;) {
		signal.throwIfAborted();
		const { bytesRead } = await handle.read(buffer, 0, buffer.length, digest.bytes);
		if (bytesRead === 0) return;
		digest.update(buffer.subarray(0, bytesRead));
		onBytes(digest.bytes);
	}
}

/** Wraps a file system error with advice. Returns other errors unchanged. */
export function ioError(path: string, error: unknown): unknown {
	if (error instanceof PosterError || !(error instanceof Error) || !('code' in error)) return error;
	return new PosterError('params-io', `${path}: ${error.message}`, {
		cause: error,
		advice: "Check the folder's permissions and free space, or choose another folder with --dir.",
		meta: { path, code: String(error.code) },
	});
}

async function openParameterFile(path: string): Promise<FileHandle> {
	try {
		return await open(path, 'r');
	} catch (error) {
		if (!hasCode(error, 'ENOENT')) throw ioError(path, error);
		throw new PosterError('params-missing', `${path} does not exist`, {
			cause: error,
			advice: 'Run `poster-node params fetch`.',
			meta: { path },
		});
	}
}

async function readHead(handle: FileHandle, bytes: number): Promise<Buffer> {
	const head = Buffer.alloc(bytes);
	await handle.read(head, 0, bytes, 0);
	return head;
}

/** The minimum file length implied by the readable point counts. The digest check detects corrupt counts. */
async function countedBytes(handle: FileHandle, headBytes: number, size: number): Promise<number> {
	let end = headBytes;
	for (const pointBytes of SECTION_POINT_BYTES) {
		if (end + COUNT_BYTES > size) return end + COUNT_BYTES;
		const count = Buffer.alloc(COUNT_BYTES);
		await handle.read(count, 0, COUNT_BYTES, end);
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
