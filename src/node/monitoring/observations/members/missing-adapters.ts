/** Finds the miners for which the mesh proves nothing: it has no sender for them, and no adapter takes their requests. */

import { minerAddress } from '../../../../codec/chain/address.ts';
import type { Facts } from '../../../../domain/alarms.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import { hasSender, isAssigned, isGranted, type Roster } from '../../../../domain/roster.ts';
import { LAST_RESORT } from '../../../../text/fix.ts';
import { notGranted } from '../../../base/config/roles.ts';
import type { MinerModes } from '../../../proving/modes/miner-modes.ts';
import { PROGRAMS } from '../callers/callers.ts';
import type { Member } from './members.ts';

/** A miner without a sender has no adapter for this long before that raises an alarm. */
export const ADAPTER_MISSING_MS = 15_000;

export class MissingAdapters {
	readonly #modes: Pick<MinerModes, 'isKnown' | 'of'>;
	#sinceMs = new Map<ActorId, number>();

	constructor(modes: Pick<MinerModes, 'isKnown' | 'of'>) {
		this.#modes = modes;
	}

	/** The `role-missing` alarms, by subject. They wait, because a restarted node learns of its ext-provers late. */
	alarms({ miners }: Roster, members: readonly Member[], nowMs: number): Map<string, Facts<'role-missing'>> {
		const lacking = miners
			.filter((entry) => this.#modes.isKnown && !hasSender(entry) && this.#modes.of(entry).mode !== 'watch')
			// A chain node and a storage node make shadow proofs.
			.filter(
				({ miner }) =>
					!(['chain', 'storage'] as const).every((role) => members.some((one) => isGranted(one, role, miner))),
			)
			.filter(({ miner }) => !members.some((member) => mayHaveAdapter(member, miner)));
		this.#sinceMs = new Map(lacking.map(({ miner }) => [miner, this.#sinceMs.get(miner) ?? nowMs]));
		const overdue = [...this.#sinceMs].filter(([, sinceMs]) => nowMs - sinceMs >= ADAPTER_MISSING_MS);
		return new Map(overdue.map(([miner]) => [`${minerAddress(miner)}/adapter`, factsOf(minerAddress(miner))]));
	}
}

/** The miners of a program that supplies no vanilla proofs need a storage node in every mode. */
export function missingStorage({ miners }: Roster, members: readonly Member[]): Map<string, Facts<'role-missing'>> {
	const ready = members.find(({ profile }) => profile?.roles.includes('storage'));
	const isCalled = (miner: ActorId): boolean => {
		const offers = members.flatMap((one) => (isAssigned(one, miner) ? (one.profile?.adapters ?? []) : []));
		const own = offers.filter((one) => one.miners?.includes(miner) ?? true);
		return own.length > 0 && own.every(({ caller }) => PROGRAMS[caller].suppliesVanilla === 'never');
	};
	return new Map(
		miners
			.filter(({ miner }) => !members.some((one) => isGranted(one, 'storage', miner)) && isCalled(miner))
			.map(({ miner }) => [
				`${minerAddress(miner)}/storage`,
				{ ...notGranted('storage', miner, ready), miner: minerAddress(miner) },
			]),
	);
}

/** A member that is down may return with another config, and one before release 0.6 does not list its adapters. */
function mayHaveAdapter(member: Member, miner: ActorId): boolean {
	const adapters = member.state === 'down' ? undefined : member.profile?.adapters;
	return isAssigned(member, miner) && (adapters?.some(({ miners }) => miners?.includes(miner) ?? true) ?? true);
}

function factsOf(miner: string): Facts<'role-missing'> {
	return {
		miner,
		reason: `No proof of the mesh reaches the chain for ${miner}: it has no sender, and no member has an adapter for it.`,
		advice: `Add or restore the adapter for lotus-miner, Curio or Damocles in the config (docs/guides/attach.md), or add a sender (docs/miners.md). If Damocles uses the ext-prover, restart the manager. ${LAST_RESORT} only if your miner software proves by itself, run \`poster-node mode ${miner} watch\`. That ends this alarm, and sends no proof.`,
	};
}
