/**
 * Fetches a sector's vanilla proof from a Lotus or Curio machine, for a node that has not mounted that sector.
 *
 * Like `GenerateSingleVanillaProof` in Lotus's storage/paths, it asks the miner software's index which machines have
 * the sector, and then asks those for the proof. If one fails or is slow, it also asks the next.
 */

import { raceSignal } from 'race-signal';
import { z } from 'zod';
import type { ManifestSector } from '../../codec/mesh/manifest.ts';
import type { SectorChallenge, SectorFailure } from '../../codec/mesh/vanilla.ts';
import { setBounded } from '../../domain/collections/bounded-map.ts';
import { expected, isPosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import { proofShape } from '../../domain/proofs/proof.ts';
import type { Clock } from '../../ports/clock.ts';
import type { CheckVerdict, StorageProblem, VanillaResult } from '../../ports/vanilla.ts';
import { safeText } from '../../text/safe-text.ts';
import { postJson, type RpcClient } from '../rpc-client.ts';
import { firstProof } from './first-proof.ts';
import { IndexUrls } from './index-urls.ts';
import { encodeSector } from './wire.ts';

/** Storage machines whose last failure is remembered, and for how long. They are tried last. */
const PROXY_MACHINES = 1024;
const PROXY_FAILURE_MS = 600_000;

/** Lotus does not compare a sector's files with its comm_r, so every fetched proof needs a full check. */
export type CheckVanilla = (
	challenge: SectorChallenge,
	sector: ManifestSector,
	proof: Uint8Array,
) => Promise<CheckVerdict>;

/** `SectorFileType` bits of a replica and its cache. */
export const SEALED_FILES = 2 | 4;
export const UPDATE_FILES = 8 | 16;

const SECTOR_LOCATIONS = z
	.array(z.object({ ID: z.string().optional(), BaseURLs: z.array(z.string()).nullish() }))
	.nullish();

export class RemoteReader {
	readonly #index: RpcClient;
	readonly #urls: IndexUrls;
	readonly #check: CheckVanilla;
	readonly #clock: Clock;
	/** Machines whose last request got no usable response, by base URL. */
	readonly #down = new Map<string, { readonly reason: string; readonly atMs: number; readonly failures: number }>();

	constructor(index: RpcClient, check: CheckVanilla, clock: Clock) {
		this.#index = index;
		this.#urls = new IndexUrls(index);
		this.#check = check;
		this.#clock = clock;
	}

	problems(): StorageProblem[] {
		return [...this.#down]
			.filter(([, { atMs }]) => this.#clock.now() - atMs < PROXY_FAILURE_MS)
			.map(([url, { reason }]) => ({ path: new URL(url).origin, kind: 'unavailable', reason }));
	}

	/** Tries every machine that the index names. Rejects if the index or the check worker fails. */
	async read(challenge: SectorChallenge, sector: ManifestSector, signal: AbortSignal): Promise<VanillaResult> {
		const found = await findSector(this.#index, challenge, sector, signal);
		const listed = found?.flatMap(({ BaseURLs }) => BaseURLs ?? []) ?? [];
		const urls = [...new Set(listed)]
			.filter((url) => /^https?:$/.test(URL.parse(url)?.protocol ?? ''))
			.sort((a, b) => Number(this.#down.has(a)) - Number(this.#down.has(b)));
		const detail = `not in the index of ${this.#index.label}`;
		const readFromAny = async ([url, ...others]: readonly string[]): Promise<VanillaResult> => {
			if (url === undefined) return { sector: sector.number, failure: 'missing', detail };
			const store = found?.find(({ BaseURLs }) => BaseURLs?.join() === url)?.ID;
			const read = this.#readFrom(url, store, challenge, sector, signal);
			return others.length === 0 ? read : firstProof(this.#clock, challenge, read, () => readFromAny(others));
		};
		return readFromAny(urls);
	}

	async #readFrom(
		url: string,
		store: string | undefined,
		challenge: SectorChallenge,
		sector: ManifestSector,
		signal: AbortSignal,
	): Promise<VanillaResult> {
		const failed = (failure: SectorFailure, reason: string): VanillaResult => ({
			sector: sector.number,
			failure,
			detail: safeText(`${new URL(url).origin}: ${reason.trim()}`).slice(0, limits.errorChars),
		});
		const markDown = (reason: string): VanillaResult => {
			const failures = (this.#down.get(url)?.failures ?? 0) + 1;
			setBounded(this.#down, url, { reason, atMs: this.#clock.now(), failures }, PROXY_MACHINES);
			return failed('unavailable', reason);
		};
		// A machine that is switched off would cost a timeout for each of its sectors. So after a whole batch of reads has
		// failed in a row, further reads fail at once for a while.
		const down = this.#down.get(url);
		const keepsFailing = down !== undefined && down.failures >= limits.remoteReads;
		if (keepsFailing && this.#clock.now() - down.atMs < limits.adapterCallMs) return failed('unavailable', down.reason);
		try {
			const { miner, proofType } = challenge;
			const json = { Miner: miner, Sector: encodeSector(challenge, sector), ProofType: proofType };
			const maxBytes = proofShape(proofType).vanillaBytes;
			const target = await raceSignal(this.#urls.resolve(url, store), signal);
			const post = { url: `${target}/vanilla/single`, headers: this.#index.headers, json, maxBytes };
			signal.throwIfAborted();
			// A request that was sent runs to its end or its timeout. If it were cancelled, Lotus would log an error and
			// read on regardless (`GenerateSingleVanillaProof` in storage/paths/local.go).
			const { status, body } = await raceSignal(postJson(post, new AbortController().signal, this.#index.http), signal);
			if (![200, 404, 500].includes(status))
				return markDown(status === 401 ? 'the token was refused' : `HTTP ${status}`);
			const failure = status === 200 ? undefined : failureOf(status, body.toString());
			if (failure === 'missing') {
				// A Curio machine gives the same answer when it cannot reach its database (`AcquireSector` in
				// lib/paths/local.go). Its own index then fails too. A lotus-worker has no such method.
				const lookup = await findSector(this.#index.on(target), challenge, sector, signal).catch(expected);
				if (isPosterError(lookup, 'adapter-rpc', 'adapter-unreachable')) return markDown(lookup.message);
			}
			this.#down.delete(url);
			if (failure !== undefined) return failed(failure, body.toString());
			const verdict = await this.#check(challenge, sector, body);
			if (verdict.ok) return { sector: sector.number, proof: new Uint8Array(body) };
			return failed(verdict.code.startsWith('comm-r') ? 'mismatch' : 'failed', verdict.detail);
		} catch (error) {
			if (isPosterError(error, 'adapter-unreachable')) return markDown(error.message);
			throw error;
		}
	}
}

function findSector(
	index: RpcClient,
	{ miner }: SectorChallenge,
	sector: ManifestSector,
	signal: AbortSignal,
): Promise<z.infer<typeof SECTOR_LOCATIONS>> {
	const id = { Miner: miner, Number: sector.number };
	const files = sector.updated ? UPDATE_FILES : SEALED_FILES;
	return index.call('StorageFindSector', [id, files, 0, false], SECTOR_LOCATIONS, signal);
}

/** Lotus and Curio report every failure as text with status 500. */
function failureOf(status: number, text: string): SectorFailure {
	if (status === 404 || text.includes('path not found')) return 'missing';
	if (/context cancel|deadline exceeded|acquire sector|too many open files|^unavailable/i.test(text))
		return 'unavailable';
	return text.includes('is invalid') ? 'failed' : 'unreadable';
}
