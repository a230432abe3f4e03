/**
 * Checks S11: a nonce has one intent. An intent is a call, and its versions differ only in their price. The check reads
 * what a machine signs, pushes and gives up, and what the mpools hold.
 */

import { encodeMinerCall } from '../../../src/codec/chain/miner-params.ts';
import type { Effect, EffectOf } from '../../../src/core/api.ts';
import type { Message } from '../../../src/domain/chain/message.ts';
import type { CidText } from '../../../src/domain/ids.ts';
import type { SimNode } from './node.ts';
import type { World } from './world.ts';

export class NonceIntents {
	readonly #world: World;
	readonly #violate: (rule: string) => void;
	/** The versions that each run of a machine knew when it gave up their nonce. */
	readonly #ended = new WeakMap<object, Set<CidText>>();

	constructor(world: World, violate: (rule: string) => void) {
		this.#world = world;
		this.#violate = violate;
	}

	decided({ state }: SimNode, effects: readonly Effect[]): void {
		if (state === null) return;
		const ended = this.#ended.get(state) ?? new Set();
		this.#ended.set(state, ended);
		for (const effect of effects) {
			if (effect.type === 'decision' && effect.decision.reason === 'yielded') {
				for (const { submission, nonce, signatureCheck } of state.messages.values()) {
					const isVersion = submission.work === effect.decision.work && nonce === effect.decision.facts['nonce'];
					if (isVersion && signatureCheck === 'passed') ended.add(submission.cid);
				}
			} else if (effect.type === 'sign') {
				if (ended.has(state.senders.get(effect.sender)?.busy?.replaces))
					this.#violate('S11 an ended version is signed again');
				if (this.#isOutbid(state, effect)) this.#violate('S11 a new message does not outbid a version in an mpool');
			}
		}
	}

	/** True if an mpool would refuse the message for a version that the signer knows, and whose deadline is open. */
	#isOutbid(state: SimNode['state'], { sender, nonce, call, gas }: EffectOf<'sign'>): boolean {
		const { chain, nodes } = this.#world;
		const { params } = encodeMinerCall(call);
		const isOtherCall = (message: Message): boolean => Buffer.compare(message.params, params) !== 0;
		return [chain.pool, ...nodes.flatMap(({ fullNode }) => fullNode?.pool ?? [])].some((pool) => {
			const held = pool.next(sender, nonce);
			const known = held && state.messages.get(held.cid);
			if (known?.signatureCheck !== 'passed' || !isOtherCall(held.signed.message)) return false;
			const target = state.partitions.get(known.submission.work) ?? state.recoveries.get(known.submission.work);
			return target !== undefined && chain.epoch < target.item.close && gas.premium < pool.leastPremium(held);
		});
	}
}
