/**
 * Warns of a take-over that has been unfinished for a day. Both programs then go on proving, and the mesh holds back
 * every batch that it cannot prove whole. The alarm is `standby-sending`, and lasts until the take-over ends.
 */
import { minerAddress } from '../../../../../codec/chain/address.ts';
import { PROVING_PERIOD_EPOCHS } from '../../../../../domain/chain/chain-timing.ts';
import { actorId } from '../../../../../domain/ids.ts';
import type { Facts } from '../../../../../domain/monitoring/alarms.ts';
import { oldWindowPostOf } from '../old-window-post.ts';
import { OTHER_SENDERS } from '../other-sender.ts';
import type { RescueSources } from './rescue-watch.ts';

/** By subject. */
export function takeOverAlarms({ core, values, members }: RescueSources): [string, Facts<'standby-sending'>][] {
	const overdue = values.list(OTHER_SENDERS).flatMap(({ author, subject, value: { changeOverEpoch = Infinity } }) => {
		const isOverdue = author === core.self && core.epoch() - changeOverEpoch >= PROVING_PERIOD_EPOCHS;
		return isOverdue ? { id: actorId(Number(subject)), changeOverEpoch } : [];
	});
	// Warnings with the same `outage` share one notification.
	const outage = Math.min(...overdue.map(({ changeOverEpoch }) => changeOverEpoch));
	return overdue.flatMap(({ id }) => {
		const miner = minerAddress(id);
		const advice = oldWindowPostOf(values, members.list(), id).missing;
		if (advice === undefined) return [];
		const title = 'A take-over is not finished';
		const reason = `${miner} has been active for a day, and its old WindowPoSt may still send.`;
		return [[`${miner} (take-over)`, { miner, component: 'rescue', outage, title, reason, advice }]];
	});
}
