/**
 * Finds two mistakes in a miner's setup, which missing-roles.ts raises as `role-missing`:
 *
 * - `MissingAdapters`: the mesh has no way to work for the miner. It has no sender, cannot make shadow proofs, and has
 *   no adapter through which the miner software could request a proof.
 * - `missingStorage`: the miner's adapter needs a storage node to read the sectors, and the roster has none.
 *
 * Invariant: an adapter is reported as missing only if every member of the miner is known to have none.
 *
 * Example: f01000 has no sender, its mesh has no chain node, and its only adapter is removed from the config. After 15
 * s, `role-missing` is raised for "f01000/adapter". If the adapter's member were merely down, it would not be.
 */

import { minerAddress } from '../../../../codec/chain/address.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import type { Facts } from '../../../../domain/monitoring/alarms.ts';
import { hasSender, isAssigned, isGranted, type Role, type Roster } from '../../../../domain/roster.ts';
import { LAST_RESORT } from '../../../../text/fix.ts';
import { notGranted } from '../../../base/config/resolve/roles.ts';
import { PROGRAMS } from '../../../programs/index.ts';
import type { MinerModes } from '../../../proving/modes/miner-modes.ts';
import type { Member } from './members.ts';

/** A miner without a sender has no adapter for this long before that raises an alarm. */
export const ADAPTER_MISSING_MS = 15_000;

export class MissingAdapters {
	readonly #modes: Pick<MinerModes, 'isKnown' | 'minersIn'>;
	/** Since when each miner has lacked an adapter. Each call of `alarms` drops those that no longer do. */
	#sinceMs = new Map<ActorId, number>();

	constructor(modes: Pick<MinerModes, 'isKnown' | 'minersIn'>) {
		this.#modes = modes;
	}

	/** The `role-missing` alarms, by subject. They wait, because a restarted node learns of its ext-provers late. */
	alarms(roster: Roster, members: readonly Member[], nowMs: number): Map<string, Facts<'role-missing'>> {
		// With a chain node and a storage node, the mesh makes shadow proofs without being asked.
		const has = (role: Role, miner: ActorId): boolean => members.some((one) => isGranted(one, role, miner));
		// This is the mode in effect. A new mesh without a prover only watches, and then needs no way to work.
		const watched = this.#modes.minersIn('watch', roster);
		const lacking = roster.miners
			.filter((entry) => this.#modes.isKnown && !hasSender(entry) && !watched.includes(entry.miner))
			.filter(({ miner }) => !(has('chain', miner) && has('storage', miner)))
			.filter(({ miner }) => !members.some((member) => mayHaveAdapter(member, miner)));
		this.#sinceMs = new Map(lacking.map(({ miner }) => [miner, this.#sinceMs.get(miner) ?? nowMs]));
		const overdue = [...this.#sinceMs].filter(([, sinceMs]) => nowMs - sinceMs >= ADAPTER_MISSING_MS);
		return new Map(
			overdue.map(([miner]) => [`${minerAddress(miner)}/adapter`, factsOf(miner, has('chain', miner), members)]),
		);
	}
}

/** Some miner software sends no vanilla proofs with its requests. Its miners need a storage node in every mode. */
export function missingStorage({ miners }: Roster, members: readonly Member[]): Map<string, Facts<'role-missing'>> {
	const needsStorage = (miner: ActorId): boolean => {
		const adapters = members.flatMap((one) => (isAssigned(one, miner) ? (one.profile?.adapters ?? []) : []));
		const forMiner = adapters.filter((one) => one.miners?.includes(miner) ?? true);
		return forMiner.length > 0 && forMiner.every(({ caller }) => PROGRAMS[caller].suppliesVanilla === 'never');
	};
	const alarms = new Map<string, Facts<'role-missing'>>();
	for (const { miner } of miners) {
		const hasStorage = members.some((member) => isGranted(member, 'storage', miner));
		if (hasStorage || !needsStorage(miner)) continue;
		alarms.set(`${minerAddress(miner)}/storage`, noStorage(miner, members));
	}
	return alarms;
}

function mayHaveAdapter(member: Member, miner: ActorId): boolean {
	if (!isAssigned(member, miner)) return false;
	// A member that is down may return with another config.
	const adapters = member.state === 'down' ? undefined : member.profile?.adapters;
	if (adapters === undefined) return true;
	return adapters.some(({ miners }) => miners?.includes(miner) ?? true);
}

function noStorage(miner: ActorId, members: readonly Member[]): Facts<'role-missing'> {
	// A member whose config already enables storage lacks only the roster's grant, so the advice names it.
	const configuredMember = members.find(({ profile }) => profile?.roles.includes('storage'));
	return { ...notGranted('storage', miner, configuredMember), miner: minerAddress(miner) };
}

/** With a chain node, the mesh lacks only storage for its shadow proofs. */
function factsOf(id: ActorId, hasChain: boolean, members: readonly Member[]): Facts<'role-missing'> {
	if (hasChain) return noStorage(id, members);
	const miner = minerAddress(id);
	return {
		miner,
		reason: `No proof of the mesh reaches the chain for ${miner}: it has no sender, and no member has an adapter for it.`,
		advice: `Add or restore the adapter for your miner software in the config (docs/guides/attach.md), or add a sender (docs/miners.md). If it uses the ext-prover, restart the manager. ${LAST_RESORT} only if your miner software proves by itself, run \`poster-node mode ${miner} watch\`. That ends this alarm, and sends no proof.`,
	};
}
