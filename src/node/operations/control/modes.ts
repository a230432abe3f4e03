/** Each miner's mode, with the facts that the operator needs to understand or change it. `ModeRow` explains them. */
import { actorIdOfAddress } from '../../../codec/chain/address.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { TOOLS } from '../../../domain/program-kinds.ts';
import { grantedPeers } from '../../base/config/resolve/roles.ts';
import type { Needs } from '../../base/node-base.ts';
import { stoppedRoles } from '../../monitoring/alarms/faults.ts';
import { groupHeadline } from '../../monitoring/alarms/group.ts';
import { findSoftware, provingOff } from '../../monitoring/observations/miner-software/find-software.ts';
import { skipsConcerning } from '../../monitoring/observations/miner-software/skips/skipped-stores.ts';
import { modeRows } from '../../monitoring/standby/explain.ts';
import type { Monitors } from '../../monitoring/start.ts';
import { setupsIn } from '../../programs/common/setup.ts';
import type { ModeRow } from '../../proving/modes/miner-modes.ts';

type Sources = Pick<Monitors, 'members' | 'health' | 'alerts' | 'modes'>;

export function detailedModeRows(
	node: Needs<'core' | 'clock' | 'values' | 'roster'>,
	{ members, health, alerts, modes }: Sources,
): ModeRow[] {
	const all = members.list();
	const setups = setupsIn(node.values);
	const { verdicts, incidents } = alerts.report();
	const memberFaults = incidents.filter((one) => stoppedRoles(one) !== undefined && one.component !== 'link');
	return modeRows({ ...node, members, health, modes }).map((row): ModeRow => {
		const id = actorIdOfAddress(row.miner);
		const { senderRefused, rescue } = verdicts.find(({ miner }) => miner === row.miner) ?? {};
		const proverFaults = memberFaults.filter(
			({ stops, slows }) => stops?.includes(row.miner) && slows?.includes(row.miner),
		);
		const software = findSoftware(all, setups, id);
		const off = provingOff(software);
		const sendsBatches = software.program.partitionsPerMessage > 1;
		return {
			...row,
			...(grantedPeers(node.roster().peers, 'chain', id).length === 0 && { lacksChainNode: true }),
			...(senderRefused && { senderRefused }),
			...(proverFaults[0] && { proverFault: `${groupHeadline(proverFaults[0], proverFaults)}.` }),
			...(rescue && { needsRescue: true }),
			...(skipsConcerning(node.values, members, id).length > 0 && { hasSkipped: true }),
			...(sendsBatches && isPartlySent(node, health, id) && { isPartlySent: true }),
			...(software.kind && { tool: TOOLS[software.kind] }),
			...(off && { provingOff: `${off.reason} ${off.advice}` }),
		};
	});
}

/**
 * True if the mesh has signed a proof for the open deadline, and some partitions are not on chain yet. Miner software
 * that sends several partitions in one message may then have that whole message refused.
 */
function isPartlySent({ core, clock }: Needs<'core' | 'clock'>, health: Sources['health'], miner: ActorId): boolean {
	const summary = health.summaries().find(({ minerId }) => minerId === miner);
	const open = summary?.deadlines[summary.currentDeadline];
	if (open === undefined || open.provenPartitions >= open.duePartitions) return false;
	// Without a full node, the summary and the epoch stall. Only the clock then shows that the deadline has closed.
	const { own } = core.epochMarks();
	const clockEpoch = own === null ? -1 : own.epoch + (clock.now() - own.at) / core.longEpochMs();
	if (Math.max(core.epoch(), clockEpoch) >= open.close) return false;
	const partitions = core.partitions().filter(({ item }) => item.miner === miner && item.close === open.close);
	return partitions.some((partition) => core.outcomeOf(partition).message?.signer);
}
