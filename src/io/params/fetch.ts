/**
 * Downloads one parameter file from the first source that has it. Sources are untrusted: the file is accepted only if
 * it has the published digest.
 *
 * All sources append to one partial file, so each resumes where the last one stopped. There are three kinds of retry:
 * a download that broke after some progress resumes from the same source, a source without progress waits for the next
 * round, and a wrong digest discards the partial file.
 */
import { isPosterError, PosterError } from '../../domain/errors.ts';
import type { ParameterFile } from '../../domain/proofs/parameters.ts';
import type { Clock } from '../../ports/clock.ts';
import { PartFile, type PartOptions } from './part-file.ts';
import type { ParameterSource } from './source.ts';

/** A source is dropped after this many attempts in a row that made no progress. */
const PARAMS_TRIES = 5;
/** An attempt has made progress if it delivered this much. */
const PARAMS_PROGRESS_BYTES = 1024 * 1024;
/** The pause after a broken download. The pause between rounds doubles from here. */
const PARAMS_RETRY_MS = 1_000;
const PARAMS_RETRY_MAX_MS = 30_000;
/**
 * If our partial download is longer than a source's whole file, one of the two is wrong. We blame the source if it has
 * less than this share of the estimated size. Otherwise an error page would make us discard the download.
 */
const PLAUSIBLE_SHARE = 0.9;

export interface FetchStep {
	readonly what: 'resuming' | 'fetching' | 'retrying' | 'next-source';
	/** Empty while resuming. */
	readonly source: string;
	/** Why the source is retried or abandoned. Empty for other steps. */
	readonly reason: string;
	readonly done: number;
	/** The file size. It is an estimate until a source has reported it. */
	readonly total: number;
}

export interface FetchOptions extends PartOptions {
	/** The destination. The download is written to `PATH.part` first. */
	readonly path: string;
	readonly sources: readonly ParameterSource[];
	readonly onStep: (step: FetchStep) => void;
}

/**
 * Asks the sources in rounds, each once per round, so that the retries of one that is down do not delay the next.
 * Returns the name of the source that completed the file. Rejects with `params-unavailable`, `params-io` or the
 * signal's reason.
 */
export async function fetchParameterFile(clock: Clock, file: ParameterFile, options: FetchOptions): Promise<string> {
	const { path, sources, onStep, signal } = options;
	const resuming = (done: number): void =>
		onStep({ what: 'resuming', source: '', reason: '', done, total: file.bytes });
	const part = await PartFile.open(path, file, resuming, options);
	const transfers = sources.map((source) => new Transfer(clock, file, part, source, options));
	try {
		let remaining = transfers;
		for (let round = 0; remaining.length > 0; round++) {
			if (round > 0) await clock.sleep(Math.min(PARAMS_RETRY_MS * 2 ** round, PARAMS_RETRY_MAX_MS), signal);
			for (const transfer of remaining) {
				if (!(await transfer.takeTurn())) continue;
				await part.finish();
				return transfer.name;
			}
			remaining = remaining.filter(({ dropReason }) => dropReason === undefined);
		}
	} finally {
		await part.close();
	}
	const failures = transfers.map(({ label, dropReason }) => `${label}: ${dropReason}`);
	throw new PosterError('params-unavailable', `could not fetch ${file.name}\n  ${failures.join('\n  ')}`, {
		advice:
			'Try another --source: a folder, or the URL of an IPFS gateway, which serves files by CID and not by name. The download resumes where it stopped.',
		meta: { file: file.name },
	});
}

const SOURCE_FAILED: ReadonlySet<string> = new Set([
	'params-source-lacks',
	'params-source-failed',
	'params-circuit',
	'params-digest',
]);

/** Downloads one file from one source. */
class Transfer {
	/** Why the source is not asked again. Undefined while it may still deliver. */
	dropReason: string | undefined;
	#failedTurns = 0;
	#hasStartedOver = false;
	readonly #clock: Clock;
	readonly #file: ParameterFile;
	readonly #part: PartFile;
	readonly #source: ParameterSource;
	readonly #options: FetchOptions;

	constructor(clock: Clock, file: ParameterFile, part: PartFile, source: ParameterSource, options: FetchOptions) {
		this.#clock = clock;
		this.#file = file;
		this.#part = part;
		this.#source = source;
		this.#options = options;
	}

	get name(): string {
		return this.#source.name;
	}

	/** Also says where the name came from, because a variable in a shell's profile is easily forgotten. */
	get label(): string {
		const { name, variable } = this.#source;
		return variable === undefined ? name : `${name} (from ${variable})`;
	}

	/** Returns true if the file is now complete, and false if the source has failed. */
	async takeTurn(): Promise<boolean> {
		try {
			await this.#downloadAndVerify();
			return true;
		} catch (error) {
			this.#options.signal.throwIfAborted();
			if (!isPosterError(error) || !SOURCE_FAILED.has(error.code)) throw error;
			this.#failedTurns++;
			const mayRecover = error.code === 'params-source-failed' && this.#failedTurns < PARAMS_TRIES;
			if (!mayRecover) this.dropReason = error.message;
			this.#report(mayRecover ? 'retrying' : 'next-source', error.message);
			return false;
		}
	}

	#report(what: FetchStep['what'], reason: string): void {
		this.#options.onStep({ what, source: this.name, reason, done: this.#part.bytes, total: this.#file.bytes });
	}

	/** Resolves when the partial file is complete and has the published digest. */
	async #downloadAndVerify(): Promise<void> {
		const hasEarlierBytes = this.#part.bytes > 0;
		for (;;) {
			try {
				await this.#downloadWhileProgressing();
				this.#part.check();
				return;
			} catch (error) {
				if (!isPosterError(error, 'params-digest', 'params-circuit')) throw error;
				await this.#part.clear();
				// The bad bytes may have come from an earlier run or another source, so retry once from the start.
				if (!hasEarlierBytes || this.#hasStartedOver) throw error;
				this.#hasStartedOver = true;
			}
		}
	}

	/**
	 * A download of 61 GB can break many times. While each attempt makes progress, we resume from the same source,
	 * because the sources after it are usually slower.
	 */
	async #downloadWhileProgressing(): Promise<void> {
		for (;;) {
			const before = this.#part.bytes;
			try {
				return await this.#attempt();
			} catch (error) {
				const hasProgressed = this.#part.bytes - before >= PARAMS_PROGRESS_BYTES;
				if (!isPosterError(error, 'params-source-failed') || !hasProgressed) throw error;
				this.#failedTurns = 0;
				this.#report('retrying', error.message);
				await this.#clock.sleep(PARAMS_RETRY_MS, this.#options.signal);
			}
		}
	}

	async #attempt(): Promise<void> {
		const transfer = new AbortController();
		try {
			await this.#download(AbortSignal.any([this.#options.signal, transfer.signal]));
		} finally {
			// Close the connection of an unfinished response.
			transfer.abort();
		}
	}

	async #download(signal: AbortSignal): Promise<void> {
		const { onStep } = this.#options;
		const { total: reported, offset, chunks } = await this.#source.open(this.#file, this.#part.bytes, signal);
		// Our own size is an estimate. So if the source reports none, the digest shows where the file ends.
		const total = reported ?? this.#file.bytes;
		const maxBytes = reported ?? Math.ceil(total / PLAUSIBLE_SHARE);
		if (total < Math.min(this.#part.bytes, this.#file.bytes * PLAUSIBLE_SHARE)) {
			throw new PosterError(
				'params-source-lacks',
				`the source has only ${total} bytes, probably an error page or an incomplete file`,
			);
		}
		// We have more than the source's whole file. Unless ours is the published one, this throws, and it is discarded.
		if (this.#part.bytes > maxBytes) this.#part.check();
		/** A source that ignores the requested range resends bytes that we already have. */
		let skip = this.#part.bytes - offset;
		for await (const chunk of chunks) {
			signal.throwIfAborted();
			const fresh = chunk.subarray(Math.min(skip, chunk.length));
			skip -= chunk.length - fresh.length;
			if (this.#part.bytes + fresh.length > maxBytes) {
				throw new PosterError('params-source-lacks', `the source sent more than ${maxBytes} bytes`);
			}
			await this.#part.append(fresh);
			onStep({ what: 'fetching', source: this.#source.name, reason: '', done: this.#part.bytes, total });
		}
		if (this.#part.bytes < total && !this.#part.isComplete) {
			throw new PosterError('params-source-failed', `the download ended ${total - this.#part.bytes} bytes early`);
		}
	}
}
