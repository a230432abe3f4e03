/**
 * A faulty sector regains its power only if it is declared recovered before its deadline's fault cutoff, and then
 * proven. So as a cutoff nears, this checks the deadline's faulty sectors, and the core declares the good ones. Every
 * submitter runs the checks, so that any of them can declare.
 */
import { minerAddress } from '../../../codec/chain/address.ts';
import { recoveryItem } from '../../../codec/mesh/recovery.ts';
import { isPosterError } from '../../../domain/errors.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { LastingError } from '../../../ports/lasting-error.ts';
import type { DeadlineSectors } from '../../monitoring/observations/sectors/api.ts';
import { undeclared } from '../../proving/chain/recovery-batch.ts';
import { checkFaults, isPastCutoff, modeOf, type RecoveryPorts } from './check-faults.ts';

export class AutomaticRecovery {
	readonly #ports: RecoveryPorts;
	readonly #checkError: LastingError;
	/** The epoch of the next check, by miner and deadline index. */
	readonly #nextCheck = new Map<string, number>();

	constructor(ports: RecoveryPorts) {
		this.#ports = ports;
		this.#checkError = new LastingError(ports.log, 'failed to check faulty sectors');
	}

	/** Call at each head. Calls for one miner must not overlap. */
	async run(miner: ActorId, epoch: number, signal: AbortSignal): Promise<void> {
		const state = this.#ports.health.state(miner);
		if (state === undefined || modeOf(this.#ports, miner) !== 'active') return;
		const { challengeWindow } = state.current;
		const near = state.deadlines
			.filter(({ faultCutoff }) => faultCutoff - epoch <= limits.recoveryLeadWindows * challengeWindow)
			.sort((a, b) => a.faultCutoff - b.faultCutoff);
		try {
			for (const deadline of near) {
				const key = `${miner}/${deadline.index}`;
				if (epoch < (this.#nextCheck.get(key) ?? epoch)) continue;
				const hasChecked = await this.#check(miner, deadline, signal);
				if (!hasChecked) continue;
				// Bad sectors are checked again after a third of a challenge window (20 epochs on mainnet). Near the cutoff, it
				// is a third of the time left, so that a late repair still counts.
				this.#nextCheck.set(key, epoch + Math.min(challengeWindow, deadline.faultCutoff - epoch) / 3);
			}
			this.#checkError.succeeded(miner);
		} catch (error) {
			if (signal.aborted) return;
			if (!isPosterError(error)) throw error;
			this.#checkError.failed(error, { code: error.code, miner: minerAddress(miner) }, miner);
		}
	}

	/** Returns false if there was nothing to check. */
	async #check(
		miner: ActorId,
		{ index, faultCutoff, partitions }: DeadlineSectors,
		signal: AbortSignal,
	): Promise<boolean> {
		const { core, log } = this.#ports;
		const work = recoveryItem(miner, index, faultCutoff);
		if (isPastCutoff(this.#ports, work)) return false;
		const wanted = undeclared(partitions).subtract(core.recoverable(work.id));
		if (wanted.size === 0) return false;
		let good = 0;
		for await (const result of checkFaults(this.#ports, work, partitions, wanted, signal)) good += result.good.size;
		const deadline = { miner: minerAddress(miner), deadline: index, faultCutoff };
		log.info({ ...deadline, sectors: wanted.size, good, work: work.id }, 'checked faulty sectors');
		return true;
	}
}
