/**
 * A resumable download, stored as `NAME.part` and hashed as it grows. It is renamed only after its digest matches, so
 * readers never see an incomplete file.
 */
import { constants, type FileHandle, open, rename } from 'node:fs/promises';
import { hasCode, isPosterError } from '../../domain/errors.ts';
import type { ParameterFile } from '../../domain/proofs/parameters.ts';
import { FileDigest } from './file-digest.ts';
import { digestFile, ioError, readerOf } from './inspect.ts';

const FILE_MODE = 0o644;

export function partPath(path: string): string {
	return `${path}.part`;
}

export interface PartOptions {
	readonly signal: AbortSignal;
	/** Rejects if the file now belongs to another download. */
	readonly beforeWrite?: () => Promise<void>;
}

export class PartFile {
	readonly #path: string;
	readonly #file: ParameterFile;
	readonly #handle: FileHandle;
	readonly #beforeWrite: () => Promise<void>;
	#digest: FileDigest;

	/** Resumes an earlier download unless it is for another circuit. Rejects with `params-io` or the signal's reason. */
	static async open(
		path: string,
		file: ParameterFile,
		onBytes: (done: number) => void,
		{ signal, beforeWrite = async () => undefined }: PartOptions,
	): Promise<PartFile> {
		const handle = await openOrCreate(partPath(path));
		const part = new PartFile(path, file, handle, beforeWrite);
		try {
			await digestFile(readerOf(partPath(path)), part.#digest, onBytes, signal);
		} catch (error) {
			if (isPosterError(error, 'params-circuit')) {
				await part.clear();
				return part;
			}
			await handle.close();
			throw ioError(path, error);
		}
		return part;
	}

	private constructor(path: string, file: ParameterFile, handle: FileHandle, beforeWrite: () => Promise<void>) {
		this.#path = path;
		this.#file = file;
		this.#handle = handle;
		this.#beforeWrite = beforeWrite;
		this.#digest = new FileDigest(file);
	}

	get bytes(): number {
		return this.#digest.bytes;
	}

	get isComplete(): boolean {
		return this.#digest.isPublished;
	}

	/** Rejects with `params-io` or `params-circuit`. After `params-circuit`, the caller must call `clear`. */
	async append(chunk: Uint8Array): Promise<void> {
		await this.#beforeWrite();
		try {
			let written = 0;
			while (written < chunk.length) {
				const { bytesWritten } = await this.#handle.write(chunk, written, chunk.length - written, this.bytes + written);
				written += bytesWritten;
			}
		} catch (error) {
			throw ioError(this.#path, error);
		}
		this.#digest.update(chunk);
	}

	/** Throws `params-digest` unless the file is complete and valid. */
	check(): void {
		this.#digest.check();
	}

	/** Discards the downloaded bytes. */
	async clear(): Promise<void> {
		await this.#beforeWrite();
		await this.#handle.truncate(0);
		this.#digest = new FileDigest(this.#file);
	}

	/** Moves the file to its final name. Call `check` first. */
	async finish(): Promise<void> {
		try {
			await this.#handle.sync();
			await this.#beforeWrite();
			await rename(partPath(this.#path), this.#path);
		} catch (error) {
			throw ioError(this.#path, error);
		}
	}

	close(): Promise<void> {
		return this.#handle.close();
	}
}

/** Opens or creates the file for reading and writing, without truncating it. */
async function openOrCreate(path: string): Promise<FileHandle> {
	try {
		// Mode `a+` would ignore write positions.
		return await open(path, constants.O_RDWR | constants.O_NOFOLLOW).catch((error: unknown) => {
			if (!hasCode(error, 'ENOENT')) throw error;
			return open(path, 'wx+', FILE_MODE);
		});
	} catch (error) {
		throw ioError(path, error);
	}
}
