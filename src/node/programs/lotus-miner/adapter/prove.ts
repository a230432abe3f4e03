/**
 * Answers the calls `GenerateWindowPoSt` and `GenerateWinningPoSt`, which lotus-miner makes to a PoSt worker.
 *
 * The mesh computes the SNARK. The vanilla proofs come from its own storage nodes if possible, and are otherwise read
 * through lotus-miner (`reader`).
 *
 * Lotus removes substitute sectors, sorts the rest and sends one partition per call. The challenges follow from the
 * randomness and do not depend on the partition's index.
 */
import { setMaxListeners } from 'node:events';
import { z } from 'zod';
import type { ManifestSector } from '../../../../codec/mesh/manifest.ts';
import type { SectorChallenge } from '../../../../codec/mesh/vanilla.ts';
import { PosterError } from '../../../../domain/errors.ts';
import { type ActorId, hex32 } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import { proofShape } from '../../../../domain/proofs/proof.ts';
import { invalidRequest, minerField, parseRequest } from '../../../../miner-protocols/input.ts';
import type { AdapterPorts } from '../../../../miner-protocols/ports.ts';
import type { RemoteReader } from '../../../../miner-protocols/storage/remote-reader.ts';
import { challengedSector } from '../../../../miner-protocols/storage/wire.ts';
import type { WindowProof } from '../../../../ports/proof-service.ts';
import { Semaphore } from '../../../../ports/semaphore.ts';
import type { VanillaResult } from '../../../../ports/vanilla.ts';
import type { Registration } from './registration.ts';
import { Stall } from './stall.ts';

export interface ProveContext extends Pick<AdapterPorts, 'service' | 'log'> {
	/** The miner that issued the caller's token. */
	readonly miner: ActorId | undefined;
	readonly reader: RemoteReader;
	readonly registration: Pick<
		Registration,
		'yieldDeadline' | 'onFailure' | 'refuseIfHandedBack' | 'hasFallback' | 'session'
	>;
}

interface SectorReads {
	readonly proofs: readonly Uint8Array[];
	readonly failures: readonly Exclude<VanillaResult, { proof: Uint8Array }>[];
}

const RANDOMNESS = z
	.string()
	.regex(/^[A-Za-z0-9+/]{43}=$/, 'expected 32 bytes in base64')
	.transform((text) => {
		const bytes = Buffer.from(text, 'base64');
		// Clearing the top two bits makes the randomness a field element.
		bytes.writeUInt8(bytes.readUInt8(31) & 0x3f, 31);
		return hex32(bytes.toString('hex'));
	});
const SECTORS = z.array(challengedSector.transform(({ sector }) => sector)).min(1);
const WINDOW = z.tuple([z.int(), minerField, SECTORS, z.int().min(0), RANDOMNESS]);
const WINNING = z.tuple([z.int(), minerField, SECTORS, RANDOMNESS]);

export async function generateWindow(context: ProveContext, params: unknown, signal: AbortSignal): Promise<object> {
	const [proofType, miner, sectors, , randomness] = parseRequest(WINDOW, params);
	checkRequest(context, 'window', { proofType, miner }, sectors.length);
	context.registration.refuseIfHandedBack(randomness);
	const { session } = context.registration;
	const proving = proveWindow(context, { proofType, miner, randomness }, sectors, signal);
	proving.catch((error: unknown) => context.registration.onFailure(session, randomness, error));
	const { proof, skipped } = await proving;
	if (proof !== null && skipped.length === 0) return { PoStProofs: encodeProof(proofType, proof), Skipped: null };
	// An error would hide the list. Lotus repeats the call without these sectors.
	return {
		PoStProofs: { PoStProof: 0, ProofBytes: null },
		Skipped: skipped.map((sector) => ({ Miner: miner, Number: sector })),
	};
}

/**
 * Proves from the mesh's storage if that has every sector, and otherwise from vanilla proofs that are read through
 * lotus-miner. A skipped sector becomes faulty, so it is reported only if lotus-miner cannot read it either.
 */
async function proveWindow(
	context: ProveContext,
	challenge: SectorChallenge,
	sectors: readonly ManifestSector[],
	signal: AbortSignal,
): Promise<WindowProof> {
	const { service, reader, registration, log } = context;
	const request = { source: 'lotus', hasFallback: registration.hasFallback, ...challenge } as const;
	// Without storage, the mesh lacks every sector, which is handled as if it had skipped them all.
	const result = service.hasStorage(challenge.miner)
		? await proveOrRead(context, challenge, sectors, signal)
		: { proof: null, skipped: sectors.map(({ number }) => number) };
	if ('vanilla' in result) {
		log.warn({ miner: challenge.miner }, "read a partition through lotus-miner, because the mesh's storage stalled");
		return service.proveWindow({ ...request, ...result }, signal);
	}
	if (result.skipped.length === 0) return result;
	const missing = new Set(result.skipped);
	const { lacking = [], held = [] } = Object.groupBy(sectors, ({ number }) =>
		missing.has(number) ? 'lacking' : 'held',
	);
	// A request with ready vanilla proofs needs them for all sectors. Those that the mesh lacks are read first: if one
	// fails, we report the skips without reading the rest.
	const vanilla: Uint8Array[] = [];
	for (const group of [lacking, held]) {
		const { proofs, failures } = await readSectors(reader, challenge, group, signal);
		const unreached = failures.find(({ failure }) => failure === 'unavailable');
		if (unreached !== undefined) registration.yieldDeadline(challenge.randomness, cannotReach(unreached.detail));
		if (failures.length > 0) {
			const first = failures.slice(0, limits.sectorsNamed);
			log.warn({ miner: challenge.miner, skipped: failures.length, first }, 'reporting skipped sectors to lotus-miner');
			return { proof: null, skipped: failures.map(({ sector }) => sector) };
		}
		vanilla.push(...proofs);
	}
	log.info({ miner: challenge.miner, sectors: missing.size }, 'read sectors through lotus-miner that the mesh lacks');
	return service.proveWindow({ ...request, vanilla }, signal);
}

/**
 * Has the mesh prove from its own storage. If that stalls, the request could wait minutes for a storage node, so the
 * partition is read through lotus-miner meanwhile. Returns whichever comes first, the mesh's answer or the vanilla
 * proofs from lotus-miner, and cancels the other.
 */
async function proveOrRead(
	{ service, reader, registration: { hasFallback } }: ProveContext,
	challenge: SectorChallenge,
	sectors: readonly ManifestSector[],
	signal: AbortSignal,
): Promise<WindowProof | { readonly vanilla: readonly Uint8Array[] }> {
	const done = new AbortController();
	const until = AbortSignal.any([signal, done.signal]);
	const stall = new Stall();
	// If the mesh lacks a sector, its request is as good as stalled from the start.
	const numbers = sectors.map(({ number }) => number);
	if (!service.holds(challenge.miner, numbers)) stall.onProgress('stalled');

	const reading = readWhenStalled(stall, () => readSectors(reader, challenge, sectors, until));
	const request = { source: 'lotus', hasFallback, ...challenge, sectors } as const;
	const proving = service.proveWindow(request, until, (progress) => stall.onProgress(progress));
	try {
		const first = await Promise.race([proving, reading]);
		// A failed read leaves only the mesh's answer to wait for.
		return first ?? (await proving);
	} finally {
		done.abort();
		// Equal requests share one proof. Wait until the cancelled one has ended, so that the next does not join it.
		await Promise.allSettled([proving]);
	}
}

/** Resolves with the vanilla proofs of all sectors, or with null if any could not be read. */
async function readWhenStalled(
	stall: Stall,
	read: () => Promise<SectorReads>,
): Promise<{ readonly vanilla: readonly Uint8Array[] } | null> {
	await stall.whenStalled();
	const reads = await read().catch(() => null);
	if (reads === null || reads.failures.length > 0) return null;
	// The mesh's storage may have come back during the read. Its proof is then under way, and is given up only if it
	// stalls again.
	await stall.whenStalled();
	return { vanilla: reads.proofs };
}

export async function generateWinning(context: ProveContext, params: unknown, signal: AbortSignal): Promise<object> {
	const [proofType, miner, sectors, randomness] = parseRequest(WINNING, params);
	checkRequest(context, 'winning', { proofType, miner }, sectors.length);
	const { service, reader } = context;
	const request = { source: 'lotus', proofType, miner, randomness } as const;
	const read = async (until: AbortSignal): Promise<Uint8Array> => {
		const { proofs, failures } = await readSectors(reader, request, sectors, until);
		if (proofs[0] !== undefined) return proofs[0];
		throw new PosterError('winning-no-holder', `cannot read sector ${failures[0]?.sector}: ${failures[0]?.detail}`, {
			advice: `Check its files with \`lotus-miner storage find ${failures[0]?.sector}\`.`,
		});
	};
	const proof = await service.proveWinning({ ...request, sectors }, signal, read);
	return [encodeProof(proofType, proof)];
}

async function readSectors(
	reader: RemoteReader,
	challenge: SectorChallenge,
	sectors: readonly ManifestSector[],
	signal: AbortSignal,
): Promise<SectorReads> {
	const permits = new Semaphore(limits.remoteReads);
	setMaxListeners(0, signal);
	const results = await Promise.all(
		sectors.map(async (sector) => {
			const release = await permits.acquire(signal);
			const read = (): Promise<VanillaResult> => reader.read(challenge, sector, signal);
			// One dropped connection must not cost the partition.
			return read()
				.then((result) => ('failure' in result && result.failure === 'unavailable' ? read() : result))
				.finally(release);
		}),
	);
	return {
		proofs: results.flatMap((result) => ('proof' in result ? [result.proof] : [])),
		failures: results.filter((result) => 'failure' in result),
	};
}

/** Lotus may well read sectors whose machine this node cannot reach, so they are not reported as skipped. */
function cannotReach(detail: string): PosterError {
	return new PosterError('adapter-unreachable', `cannot read sectors through lotus-miner: ${detail}`, {
		meta: { isAnswering: true },
		advice:
			'The mesh leaves this deadline to Lotus. Make the URLs of `lotus-miner storage list` reachable from this node. Restart this node to register again at once.',
	});
}

/** The service checks this too, but only after the sectors have been read through the miner. */
function checkRequest(
	context: ProveContext,
	kind: string,
	{ proofType, miner }: Omit<SectorChallenge, 'randomness'>,
	sectors: number,
): void {
	const shape = proofShape(proofType);
	if (shape.kind !== kind) throw invalidRequest(`proof type ${proofType} is not a ${kind} PoSt type`);
	if (sectors > shape.partitionSectors)
		throw invalidRequest(`one proof covers at most ${shape.partitionSectors} sectors`);
	if (miner === context.miner) return;
	throw new PosterError('request-unknown-miner', `this worker is not registered for f0${miner}`, {
		advice: 'Add that miner to the roster and to lotus_worker.api_info.',
	});
}

function encodeProof(proofType: number, proof: Uint8Array): object {
	return { PoStProof: proofType, ProofBytes: proof.toBase64() };
}
