/**
 * Serves peers' WinningPoSt requests: vanilla proofs, time estimates and SNARKs. The roster must assign the miner to
 * both nodes, and requests are rate limited.
 */

import {
	decodeWinningRequest,
	encodeWinningAnswer,
	encodeWinningRefusal,
	WINNING_PROTOCOL,
} from '../../../codec/winning-wire.ts';
import { assert, isPosterError, PosterError } from '../../../domain/errors.ts';
import type { ActorId, NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { WinningChallenge, WinningRequest } from '../../../domain/winning.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Streams } from '../../../ports/streams.ts';
import type { Needs } from '../../base/node-base.ts';
import { asRequest } from '../../base/runtime/as-request.ts';
import type { LocalVanilla } from '../gather/work-gather.ts';
import type { EpochBudget } from './epoch-budget.ts';
import type { WinningProver } from './winning-prover.ts';

export interface WinningServerParts extends Needs<'clock' | 'metrics'> {
	/** Undefined without the storage role. */
	readonly local: LocalVanilla | undefined;
	/** Undefined without WinningPoSt parameters. */
	readonly prover: WinningProver | undefined;
	/** Rate limit per peer and miner. */
	readonly budget: EpochBudget;
	/** Whether both this node and the peer serve the miner. */
	readonly serves: (peer: NodeId, miner: ActorId) => boolean;
}

export class WinningServer {
	readonly #parts: WinningServerParts;

	constructor(parts: WinningServerParts) {
		this.#parts = parts;
	}

	serveOn(streams: Streams): void {
		streams.onCall(
			WINNING_PROTOCOL,
			limits.winningBytes,
			async (peer, bytes, signal) => {
				const ask = asRequest(() => decodeWinningRequest(bytes));
				try {
					const content = await this.#answer(peer, ask, signal);
					this.#count(ask, 'good');
					return encodeWinningAnswer(content);
				} catch (error) {
					if (!isPosterError(error)) throw error;
					this.#count(ask, error.code);
					return encodeWinningRefusal(error.code);
				}
			},
			'costly',
		);
	}

	async #answer(peer: NodeId, ask: WinningRequest, signal: AbortSignal): Promise<Uint8Array | number> {
		const { local, prover, serves, budget, clock } = this.#parts;
		const miner = ask.kind === 'offer' ? ask.miner : ask.challenge.miner;
		if (!serves(peer, miner)) throw refused('winning-not-served', 'this node does not serve that miner for the peer');
		if (ask.kind === 'offer') return present(prover).offer(ask.proofType);
		if (!budget.take(`${ask.kind} ${peer} ${miner}`)) throw refused('winning-budget', 'too many requests in one epoch');
		if (ask.kind === 'prove') return present(prover).prove(ask.challenge, ask.vanilla, signal);
		return generateVanilla(local, ask.challenge, clock, signal);
	}

	#count({ kind }: WinningRequest, outcome: string): void {
		this.#parts.metrics.count('poster_winning_served_total', { question: kind, outcome });
	}
}

/**
 * Generates a local sector's vanilla proof. Retries an unavailable disk until the signal aborts, because it may be
 * spinning up. Rejects with `winning-not-here` or the signal's reason.
 */
export async function generateVanilla(
	local: LocalVanilla | undefined,
	{ proofType, miner, randomness, sector }: WinningChallenge,
	clock: Clock,
	signal: AbortSignal,
): Promise<Uint8Array> {
	if (local === undefined) throw refused('winning-not-here', 'this node has no storage role');
	for (;;) {
		const groups = await Array.fromAsync(local.generate({ proofType, miner, randomness, sectors: [sector] }, signal));
		const record = groups.flat()[0];
		assert(record !== undefined, 'each sector is answered');
		if ('proof' in record) return record.proof;
		if (record.failure !== 'unavailable') {
			throw refused('winning-not-here', `cannot generate the vanilla proof: ${record.failure}`);
		}
		await clock.sleep(limits.winningReopenMs, signal);
	}
}

function present(prover: WinningProver | undefined): WinningProver {
	if (prover === undefined) throw refused('winning-no-params', 'this node has no WinningPoSt prover');
	return prover;
}

function refused(code: string, message: string): PosterError {
	return new PosterError(code, message, {
		advice: 'Check the roster, the [winning] section and the disks (docs/proving.md#winningpost).',
	});
}
