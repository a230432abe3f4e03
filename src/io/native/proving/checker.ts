/**
 * Implements `VanillaChecker` with `poster-native check`, which checks vanilla proofs and writes the valid ones to a
 * spool file.
 */

import { dirname } from 'node:path';
import type { VanillaRequest } from '../../../codec/mesh/vanilla.ts';
import { hasCode, isPosterError, PosterError } from '../../../domain/errors.ts';
import { type SectorNumber, sectorNumber } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { proofShape } from '../../../domain/proofs/proof.ts';
import { mounts } from '../../../mounts/index.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { CheckVerdict, Spool, SpoolSession, VanillaChecker } from '../../../ports/vanilla.ts';
import { booleanField, frameError, type NativeFrame, numberField, textField } from '../worker/frame.ts';
import { type NativeChild, type NativeJob, stuck } from '../worker/native-child.ts';
import { encodeSectorList } from '../worker/sector-list.ts';

export class NativeChecker implements VanillaChecker {
	readonly #child: NativeChild;

	readonly #clock: Clock;

	constructor(child: NativeChild, clock: Clock) {
		this.#child = child;
		this.#clock = clock;
	}

	async begin(request: VanillaRequest, path: string, createsFolder = true): Promise<SpoolSession> {
		// A folder that was removed while the node runs must not cost a proof. The worker reports any other problem.
		if (createsFolder) await mounts.mkdir(dirname(path)).catch(() => undefined);
		await deleteIfWrongSize(path, request.sectors.length * proofShape(request.proofType).vanillaBytes);
		const session = new CheckSession(request, path, this.#clock);
		try {
			await session.begin(await this.#child.open(session.listener));
		} catch (cause) {
			throw checkError(cause);
		}
		return session;
	}

	close(): Promise<void> {
		return this.#child.close();
	}
}

/**
 * One spool file, which is one job of the worker. Each request waits for its reply:
 *
 *     request   reply     resolves
 *     begin     resumed   #beginReply, after a `checked` for each valid proof that was already in the file
 *     blob      checked   the entry in #pending
 *     end       spooled   #endReply
 *     drop      dropped   #dropReply
 */
class CheckSession implements SpoolSession {
	readonly spool: Spool;
	readonly resumed: SectorNumber[] = [];
	readonly listener = { frame: this.#onFrame.bind(this), lost: this.#failAll.bind(this) };
	readonly #request: VanillaRequest;
	readonly #clock: Clock;
	readonly #beginReply = Promise.withResolvers<void>();
	/** Restarts the reply timeout. */
	#resetTimeout = (): void => undefined;
	/** Proofs that await a verdict, by tag. The pipe's backpressure bounds them. */
	readonly #pending = new Map<number, PromiseWithResolvers<CheckVerdict>>();
	#job: NativeJob | undefined;
	#lastTag = 0;
	#endReply: PromiseWithResolvers<void> | undefined;
	#dropReply: PromiseWithResolvers<void> | undefined;
	#endCause: PosterError | undefined;
	#dropping: Promise<void> | undefined;

	constructor(request: VanillaRequest, path: string, clock: Clock) {
		this.#request = request;
		this.#clock = clock;
		const slots = new Map(request.sectors.map((sector, slot) => [sector.number, slot]));
		this.spool = { path, slotOf: (sector) => slots.get(sector) ?? -1 };
	}

	async begin(job: NativeJob): Promise<void> {
		this.#job = job;
		const header = {
			type: 'begin',
			proofType: this.#request.proofType,
			randomness: this.#request.randomness,
			spool: this.spool.path,
			resume: true,
		};
		await this.#awaitReply(this.#beginReply.promise, job.send(header, encodeSectorList(this.#request.sectors)));
	}

	async check(sector: SectorNumber, proof: Uint8Array): Promise<CheckVerdict> {
		const job = this.#requireJob();
		this.#lastTag = (this.#lastTag + 1) >>> 0;
		const tag = this.#lastTag;
		const verdict = Promise.withResolvers<CheckVerdict>();
		this.#pending.set(tag, verdict);
		try {
			return await this.#awaitReply(verdict.promise, job.send({ type: 'blob', sector, tag }, proof));
		} catch (cause) {
			throw checkError(cause);
		} finally {
			this.#pending.delete(tag);
		}
	}

	async finish(): Promise<void> {
		const job = this.#requireJob();
		this.#endReply ??= Promise.withResolvers<void>();
		try {
			await this.#awaitReply(this.#endReply.promise, job.send({ type: 'end' }));
			await this.#endJob(true);
		} catch (cause) {
			throw checkError(cause);
		}
	}

	drop(): Promise<void> {
		this.#dropping ??= this.#drop();
		return this.#dropping;
	}

	async #drop(): Promise<void> {
		// Delete the file even if the worker fails.
		if (this.#endCause === undefined) await this.#endJob(false).catch(() => undefined);
		await mounts.rm(this.spool.path);
	}

	/** Ends the job. Proofs still queued in the worker get no verdict. */
	async #endJob(keep: boolean): Promise<void> {
		const job = this.#requireJob();
		this.#dropReply ??= Promise.withResolvers<void>();
		await this.#awaitReply(this.#dropReply.promise, job.send({ type: 'drop', keep }));
	}

	/** Waits for a reply. A timeout kills the worker, which rejects both promises. */
	async #awaitReply<T>(answer: Promise<T>, sent: Promise<void>): Promise<T> {
		const startTimeout = (): (() => void) =>
			this.#clock.after(limits.nativeAnswerMs, () => this.#job?.kill(stuck(limits.nativeAnswerMs)));
		let cancelTimeout = startTimeout();
		this.#resetTimeout = () => {
			cancelTimeout();
			cancelTimeout = startTimeout();
		};
		try {
			const [value] = await Promise.all([answer, sent]);
			return value;
		} finally {
			cancelTimeout();
		}
	}

	#requireJob(): NativeJob {
		if (this.#endCause !== undefined) throw checkError(this.#endCause);
		if (this.#job === undefined) throw new PosterError('check-unavailable', 'the spool session has not begun');
		return this.#job;
	}

	#onFrame(frame: NativeFrame): void {
		const type = textField(frame.header, 'type');
		if (type === 'checked') this.#onChecked(frame);
		else if (type === 'resumed') this.#beginReply.resolve();
		else if (type === 'spooled') this.#endReply?.resolve();
		else if (type === 'dropped') this.#onDropped();
		else if (type !== 'begun') throw frameError(`a "${type}" frame in a spool session`);
	}

	#onChecked({ header }: NativeFrame): void {
		const sector = sectorNumber(numberField(header, 'sector'));
		if (header['resumed'] === true) {
			this.resumed.push(sector);
			// Rechecking a full spool takes a while, so each resumed sector counts as progress.
			this.#resetTimeout();
			return;
		}
		const waiting = this.#pending.get(numberField(header, 'tag'));
		if (booleanField(header, 'ok')) {
			waiting?.resolve({ ok: true });
			return;
		}
		const code = textField(header, 'code');
		const detail = textField(header, 'detail');
		if (code === 'spool') waiting?.reject(spoolError(detail));
		else waiting?.resolve({ ok: false, code, detail });
	}

	#onDropped(): void {
		this.#job?.close();
		this.#dropReply?.resolve();
		this.#failAll(new PosterError('check-unavailable', 'the spool session is closed'));
	}

	#failAll(cause: PosterError): void {
		this.#endCause ??= cause;
		this.#beginReply.reject(cause);
		this.#endReply?.reject(cause);
		this.#dropReply?.reject(cause);
		for (const waiting of this.#pending.values()) waiting.reject(cause);
	}
}

/** Deletes a file of the wrong size, which the worker would reject on every attempt. */
async function deleteIfWrongSize(path: string, bytes: number): Promise<void> {
	const found = await mounts.lstat(path).catch((cause: Error) => {
		if (hasCode(cause, 'ENOENT')) return undefined;
		throw spoolError(cause.message, cause);
	});
	if (found === undefined || (found.kind === 'file' && found.size === bytes)) return;
	await mounts.rm(path).catch((cause: Error) => {
		throw spoolError(cause.message, cause);
	});
}

function spoolError(reason: string, cause?: unknown): PosterError {
	return new PosterError('spool-io', `the spool of vanilla proofs cannot be used: ${reason}`, {
		cause,
		advice: 'Check free space and permissions of the spool folder in the home of this node.',
	});
}

function checkError(cause: unknown): PosterError {
	if (isPosterError(cause, 'spool-io', 'check-unavailable')) return cause;
	if (isPosterError(cause, 'native-failed')) {
		const { code } = cause.meta;
		if (code === 'spool' || code === 'io') return spoolError(cause.message, cause);
		return new PosterError('check-refused', cause.message, { cause, meta: cause.meta });
	}
	return new PosterError('check-unavailable', 'the check worker is unavailable', {
		cause,
		advice: isPosterError(cause) ? cause.advice : undefined,
	});
}
