/**
 * The mesh holds back a proof that skips sectors, and proves the partition again if they return. The alarms about the
 * skips last until then. Once the sectors are back the operator has nothing left to do, so they become warnings.
 *
 * Invariant: they stay critical while any sector of the deadline lacks a usable copy. If the better proof comes too late,
 * the lost power pages.
 *
 * Example: a server returns while the proof that skips its sectors is held. `proof-held` lasts for the 10 minutes that
 * the better proof takes, and sends no page.
 */
import { minerAddress } from '../../../codec/chain/address.ts';
import type { CoreReader } from '../../../core/reader.ts';
import { type Alarm, alarmOf, type Code } from '../../../domain/monitoring/alarms.ts';
import type { Health } from '../observations/sectors/api.ts';

const SKIP_CODES: readonly Code[] = ['proof-held', 'unbacked-skip', 'many-skips'];

export function lowerRepairedSkips(
	alarms: readonly Alarm[],
	core: Pick<CoreReader, 'heldProofs'>,
	health: Pick<Health, 'summaries'>,
): readonly Alarm[] {
	if (!alarms.some(({ code }) => SKIP_CODES.includes(code))) return alarms;
	const heldByDeadline = Map.groupBy(core.heldProofs(), ({ item }) => `${minerAddress(item.miner)}/${item.deadline}`);
	const isRepaired = ({ miner, deadline = -1 }: Alarm['facts'], code: Code): boolean => {
		const proofs = heldByDeadline.get(`${miner}/${deadline}`);
		// `proof-held` outlasts the hold by a moment, and must not become critical again then.
		const areSectorsBack = proofs === undefined ? code === 'proof-held' : proofs.every(({ isReopened }) => isReopened);
		if (!areSectorsBack) return false;
		const summary = health.summaries().find((one) => one.miner === miner);
		return summary?.deadlines[deadline]?.atRisk === 0;
	};
	return alarms.map((alarm) => {
		const { code, subject, facts } = alarm;
		if (!SKIP_CODES.includes(code) || !isRepaired(facts, code)) return alarm;
		return alarmOf(code, subject, { ...facts, severity: 'warning' });
	});
}
