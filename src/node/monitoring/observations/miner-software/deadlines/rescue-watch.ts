/**
 * Tells the operator that a rescue has worked, with the warning `standby-sending`. Otherwise they would hear nothing,
 * because the page about their failed miner software stays open. The warning also says how to return to the earlier
 * mode.
 *
 * In a "rescue", the operator switches a miner to active mode because its software has failed.
 *
 * Invariant: the warning begins when a whole deadline is on chain, and lasts until the miner's mode is set again. So one
 * rescue sends one message, and `status` keeps showing the way back.
 *
 * Example: the operator rescues f01000 from shadow mode during deadline 7. Both partitions land, and the warning names
 * that deadline. Deadline 8 adds nothing. `mode f01000 standby` ends it.
 */
import { z } from 'zod';
import { minerAddress } from '../../../../../codec/chain/address.ts';
import type { ActorId } from '../../../../../domain/ids.ts';
import { type EarlierSetting, wayBack } from '../../../../../domain/modes/rescue.ts';
import type { Facts } from '../../../../../domain/monitoring/alarms.ts';
import { minerIds } from '../../../../../domain/roster.ts';
import { countOf } from '../../../../../text/format.ts';
import type { Needs } from '../../../../base/node-base.ts';
import type { MemberDirectory } from '../../members/members.ts';
import { rescueMeansIn } from '../../members/rescue-means.ts';
import { MinerNotes, noteType } from '../miner-notes.ts';
import { skipsConcerning } from '../skips/skipped-stores.ts';
import { meshPosts } from './activity.ts';

/** The first deadline that the mesh has landed for a rescued miner. It is stored, and so survives a restart. */
const Landing = z.object({
	deadline: z.int(),
	skipped: z.int(),
	/** The close of the first such deadline of any miner. Warnings with the same value share one notification. */
	firstClose: z.int(),
});
type Landing = z.infer<typeof Landing>;

export type RescueSources = Needs<'core' | 'values' | 'roster'> & { readonly members: Pick<MemberDirectory, 'list'> };

export class RescueWatch {
	readonly #node: RescueSources;
	readonly #landings: MinerNotes<Landing>;
	/** The rescued miners. `sinceEpoch` keeps the proofs of an earlier rescue from counting for this one. */
	readonly #rescued = new Map<ActorId, EarlierSetting & { readonly sinceEpoch: number }>();

	constructor(node: RescueSources) {
		this.#node = node;
		this.#landings = new MinerNotes(node, noteType('rescue-landing', Landing));
	}

	/** Returns the `standby-sending` alarms of the rescues, by subject. */
	update(): (readonly [string, Facts<'standby-sending'>])[] {
		this.#followModes();
		for (const [miner, { sinceEpoch }] of this.#rescued) {
			if (!this.#landings.list().has(miner)) this.#landings.set(miner, this.#firstLanding(miner, sinceEpoch));
		}
		const landings = [...this.#landings.list()].filter(([miner]) => this.#rescued.has(miner));
		if (landings.length === 0) return [];
		const { roster, values, members } = this.#node;
		const rescued = minerIds(roster()).flatMap((miner) => {
			const setting = this.#rescued.get(miner);
			return setting ? { ...setting, hasSkipped: skipsConcerning(values, members, miner).length > 0 } : [];
		});
		const command = this.#needsSudo() ? 'sudo poster-node' : 'poster-node';
		const { advice } = wayBack(rescued, (args) => `${command} ${args}`);
		return landings.map(([miner, landing]) => [
			`${minerAddress(miner)} (rescue)`,
			landingFacts(miner, landing, advice),
		]);
	}

	/**
	 * Whether the commands in the advice need sudo. That depends on where the operator will run them: on a member that
	 * has an operator key, or else with a spare key on a chain node.
	 */
	#needsSudo(): boolean {
		const { core, values } = this.#node;
		const meansOf = rescueMeansIn(values);
		const running = core.members().flatMap(({ id, isUp }) => (isUp ? (meansOf(id) ?? []) : []));
		const operators = running.filter(({ hasOperatorKey }) => hasOperatorKey);
		return (operators.length > 0 ? operators : running).some(({ needsSudo }) => needsSudo);
	}

	/** Updates `#rescued` from the miners' modes. A miner whose mode is unknown for now stays as it was. */
	#followModes(): void {
		const { core, roster } = this.#node;
		const listed = new Set(minerIds(roster()));
		for (const miner of listed.union(this.#rescued)) {
			const setting = listed.has(miner) ? core.chainView(miner)?.mode : null;
			if (setting === undefined || setting?.mode === 'unknown') continue;
			if (setting?.rescuedFrom === undefined) {
				this.#rescued.delete(miner);
				this.#landings.set(miner, null);
				continue;
			}
			const { rescuedFrom: mode, ownSender } = setting;
			const sinceEpoch = this.#rescued.get(miner)?.sinceEpoch ?? core.epoch();
			this.#rescued.set(miner, { miner: minerAddress(miner), mode, ownSender, sinceEpoch });
		}
	}

	/** Finds a deadline since the rescue whose proofs are all on chain, and for which the mesh has sent a message. */
	#firstLanding(miner: ActorId, sinceEpoch: number): Landing | null {
		const { core } = this.#node;
		const posts = meshPosts(core, miner).filter(({ item, rejected }) => item.close > sinceEpoch && !rejected);
		for (const [close, partitions] of Map.groupBy(posts, ({ item }) => item.close)) {
			const ours = partitions.find(({ message }) => message !== null);
			if (ours === undefined || !partitions.every(({ posted }) => posted)) continue;
			const skipped = partitions.reduce((sum, { message }) => sum + (message?.skipped ?? 0), 0);
			const [earlierLanding] = this.#landings.list().values();
			return { deadline: ours.item.deadline, skipped, firstClose: earlierLanding?.firstClose ?? close };
		}
		return null;
	}
}

function landingFacts(
	id: ActorId,
	{ deadline, skipped, firstClose }: Landing,
	advice: string,
): Facts<'standby-sending'> {
	const miner = minerAddress(id);
	const skips = skipped > 0 ? `, with ${countOf(skipped, 'sector')} skipped` : '';
	return {
		miner,
		component: 'rescue',
		outage: firstClose,
		title: 'The mesh has landed its proofs, and goes on sending',
		reason: `Every proof for deadline ${deadline} of ${miner} is on chain${skips}.`,
		advice,
	};
}
