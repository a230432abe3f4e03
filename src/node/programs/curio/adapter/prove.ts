/** Answers the `Prove` calls of Curio, which sends ready vanilla proofs (lib/ffi/cuzk_funcs.go). */
import { assert, isPosterError, PosterError } from '../../../../domain/errors.ts';
import { actorId, hex32 } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import { proofShape } from '../../../../domain/proofs/proof.ts';
import type { ProofService } from '../../../../ports/proof-service.ts';
import { Semaphore } from '../../../../ports/semaphore.ts';
import type { Needs } from '../../../base/node-base.ts';
import { decodeProveRequest, PROOF_KINDS, type ProveRequest, type ProveResult, STATUS } from './messages.ts';

export interface CurioPorts extends Needs<'clock' | 'log'> {
	readonly service: ProofService;
	readonly onRequest?: () => void;
}

const RANDOMNESS_BYTES = 32;

/** The signal aborts when the caller leaves. Only a bug makes a call reject. */
export function curioProver(ports: CurioPorts): (message: Buffer, signal: AbortSignal) => Promise<ProveResult> {
	// Limits the partitions that are proven at once. A WinningPoSt never waits here.
	const room = new Semaphore(limits.curioPartitions);
	return (message, signal) => {
		ports.onRequest?.();
		return answer(ports, room, message, signal);
	};
}

/** Every refusal is FAILED, the only status whose message Curio logs (lib/cuzk/client.go). */
async function answer(
	{ service, clock }: CurioPorts,
	room: Semaphore,
	message: Buffer,
	signal: AbortSignal,
): Promise<ProveResult> {
	const startedMs = clock.now();
	let jobId = '';
	try {
		const request = decodeProveRequest(message);
		jobId = request.requestId;
		const proof = await prove(service, room, request, signal);
		return { jobId, status: STATUS.completed, proof, totalMs: clock.now() - startedMs };
	} catch (error) {
		if (!isPosterError(error)) throw error;
		const errorMessage = `poster-node: ${error.message} (${error.code}). ${error.advice ?? ''}`.trim();
		return { jobId, status: STATUS.failed, errorMessage, totalMs: clock.now() - startedMs };
	}
}

async function prove(
	service: ProofService,
	room: Semaphore,
	request: ProveRequest,
	signal: AbortSignal,
): Promise<Uint8Array> {
	const { proofKind, registeredProof: proofType, sectorSize, minerId, randomness, vanillaProofs: vanilla } = request;
	const kind = PROOF_KINDS[proofKind] ?? proofKind;
	if (kind !== 'WINDOW_POST_PARTITION' && kind !== 'WINNING_POST') {
		throw new PosterError(
			'request-unsupported',
			`proof kind ${kind} is not supported, only WindowPoSt and WinningPoSt`,
			{
				advice: 'Set Cuzk.Address only on Curio machines that run no PoRep, Snap or proof market tasks.',
			},
		);
	}
	if (sectorSize !== 0 && sectorSize !== proofShape(proofType).sectorSize) {
		throw new PosterError('request-invalid', `sector_size ${sectorSize} does not match registered_proof ${proofType}`, {
			advice: 'registered_proof must be a RegisteredPoStProof as go-state-types numbers it.',
		});
	}
	// One extra byte is enough for the service to refuse a longer value.
	const seed = hex32(randomness.subarray(0, RANDOMNESS_BYTES + 1).toHex());
	const wanted = { source: 'curio', proofType, miner: actorId(minerId), randomness: seed, vanilla };
	if (kind === 'WINNING_POST') return service.proveWinning(wanted, signal);
	// Curio gives up a partition after five errors, so a call that finds no room waits instead of failing. But each
	// waiting call holds a gRPC stream. Further calls are therefore refused, which keeps some streams free for blocks.
	if (limits.curioPartitions + room.queued >= limits.curioWindowCalls) {
		throw new PosterError('request-too-many', `${limits.curioWindowCalls} WindowPoSt calls are already open`, {
			advice: 'Divide the Curio machines among several nodes with [curio].',
		});
	}
	const release = await room.acquire(signal);
	const { proof } = await service.proveWindow(wanted, signal).finally(release);
	assert(proof !== null, 'ready vanilla proofs are never skipped');
	return proof;
}
