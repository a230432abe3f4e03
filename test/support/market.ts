/** A submitter with two proofs, and a chain that includes its next message if that pays enough. */
import { minerAddress } from '../../src/codec/chain/address.ts';
import { encodeMinerCall } from '../../src/codec/chain/miner-params.ts';
import { submissionOf } from '../../src/codec/mesh/submission.ts';
import { Bitfield } from '../../src/domain/bitfield.ts';
import { MINER } from './core.ts';
import { preparedFor, SubmitBench } from './submit-bench.ts';

/** Gas limits as on Lotus, for a partition of 2,349 sectors. */
export const PLAIN_GAS = 24_000_000;
export const VERIFIED_GAS = 310_000_000;
export const FIL = 10n ** 18n;
export const NANO_FIL = 10n ** 9n;

export class Market {
	readonly bench = new SubmitBench({ connected: false });
	/** The included messages, and the partitions that they prove. */
	readonly landed = [];
	readonly posted: number[] = [];
	readonly signed = [];
	/** The last `request-proofs` list. */
	requests = [];
	/** The first partition's recovering sectors. */
	recovering = Bitfield.empty;
	/** The gas limit of the first partition's proof, unless the chain verifies it. */
	firstGas = PLAIN_GAS;
	pool = [];
	nonce = 0;

	constructor(proven = [0, 1]) {
		for (const partition of proven) this.bench.prove(partition);
	}

	/** Other messages pay `premium`. The full node reports `marketPremium`, or nothing if that is null. */
	epoch(
		at: number,
		{ baseFee = 100n, premium = 0n, marketPremium = 0n, isRead = true, relays = true, maxFee, balance } = {},
	): void {
		for (let next = this.#next(); relays && next !== undefined; next = this.#next()) {
			const { gasFeeCap, gasPremium } = next.signed.message;
			if (gasFeeCap < baseFee + premium || gasPremium < premium) break;
			if (next.call?.kind === 'submit-post') this.posted.push(next.call.params.partition);
			this.landed.push(next);
			this.nonce++;
		}
		const { nonce, posted, recovering } = this;
		this.pool = this.pool.filter(({ signed }) => signed.message.nonce >= nonce);
		const budget = { maxFee, ...(balance !== undefined && { actor: { nonce, balance } }) };
		const pool = isRead ? this.pool : null;
		this.#run(this.bench.see(at, { nonce, pool, posted, baseFee, marketPremium, budget, recovering }));
		this.#run(this.bench.second());
	}

	/** The provers deliver the requested fallback proofs. */
	answerRequests(): void {
		for (const { work, skipped } of this.requests) {
			this.#run(
				this.bench.give({ type: 'requested-proof', work: work.id, skipped, proof: new Uint8Array(192).fill(9) }),
			);
		}
	}

	alarm(code: string) {
		return this.bench.state.alarms.values().find(({ alarm }) => alarm.code === code)?.alarm.facts;
	}

	#next() {
		return this.pool.find(({ signed }) => signed.message.nonce === this.nonce);
	}

	#run(first): void {
		for (let effects = first; effects.length > 0;) effects = effects.flatMap((effect) => this.#answer(effect));
	}

	#answer(effect) {
		const { bench } = this;
		switch (effect.type) {
			case 'request-proofs':
				this.requests = effect.proofs;
				return [];
			case 'prepare': {
				const isVerified = effect.work.partition === 0 && !this.recovering.isSubsetOf(effect.skipped);
				const { baseFee, epoch } = bench.state.chain.views.get(MINER);
				const plain = effect.work.partition === 0 ? this.firstGas : PLAIN_GAS;
				const gas = { limit: isVerified ? VERIFIED_GAS : plain, feeCap: 10n * baseFee + 100n, premium: 100n };
				return bench.give({ ...preparedFor(effect), epoch, gas });
			}
			case 'sign': {
				const { work, nonce, call, gas, sender: from } = effect;
				const price = { gasLimit: gas.limit, gasFeeCap: gas.feeCap, gasPremium: gas.premium };
				const message = {
					version: 0,
					to: minerAddress(MINER),
					from,
					nonce,
					value: 0n,
					...price,
					...encodeMinerCall(call),
				};
				this.signed.push(message);
				const submission = submissionOf(work, { message, signatureType: 1, signature: new Uint8Array(65) });
				return bench.give({ type: 'signed', submission });
			}
			case 'push':
				return [
					...bench.give({ type: 'pushed', cid: effect.cid, code: this.#push(effect.cid) }),
					...bench.give({ type: 'tick' }),
				];
			default:
				return [];
		}
	}

	#push(cid) {
		const { submission, nonce } = this.bench.state.messages.get(cid);
		const old = this.pool.find(({ signed }) => signed.message.nonce === nonce);
		if (old && old.cid !== cid && submission.signed.message.gasPremium * 4n < old.signed.message.gasPremium * 5n)
			return 'chain-outbid';
		this.pool = [...this.pool.filter((other) => other !== old), submission];
		return null;
	}
}
