/**
 * Writes the texts of `miner-software-down`. software-watch.ts groups the results of its probes, and chooses one of
 * four forms for each group: an outage, skipped sectors, lost blocks, or a failed server that has a spare. A group is
 * never empty. In the names of components, "caller" means the miner software.
 *
 * Invariant: the component of each form tells the verdict whether power is at risk.
 *
 * Example: one Curio machine dies. If no other makes WindowPoSt or serves its sectors, the component is
 * `caller-process`. If it was only the last one that mines, it is `block`. If others do all its jobs, it is
 * `caller-spare`, and the alarm is a warning.
 */
import { minerAddress } from '../../../../../codec/chain/address.ts';
import type { ActorId } from '../../../../../domain/ids.ts';
import { limits } from '../../../../../domain/limits.ts';
import type { Facts } from '../../../../../domain/monitoring/alarms.ts';
import { countOf } from '../../../../../text/format.ts';
import type { MinerSoftware } from '../../../../base/config/resolve/miner-software.ts';
import { PROGRAMS } from '../../../../programs/index.ts';
import type { Skips } from './outages.ts';
import type { Fault, Part, PartState } from './software-faults.ts';

/** One alarm describes at most this many servers. */
const NAMED_SERVERS = 3;

/** What a round of probes has found for one miner and one part of its software: the machines or the full nodes. */
export interface Result extends PartState {
	/** The config's description of the software, such as an entry of [[miner_software]]. */
	readonly record: MinerSoftware;
	/** Names the record in the same way on every member, so that their alarms become one incident. */
	readonly subject: string;
	readonly part: Part;
	readonly miner: ActorId;
	/** False after a take-over, when the program only mines blocks. */
	readonly maySend: boolean;
	/**
	 * It counts as down only because nothing shows yet that a restarted worker proves. That keeps the page open. But standby
	 * must not send first for it, because only a proof of the program ends the doubt.
	 */
	readonly isOnlyDoubted?: boolean;
	/** The sectors that the working program cannot read, and the failed machines that served them. */
	readonly unserved?: { readonly skips: Skips; readonly hosts: readonly string[] };
	/** A storage node that has those sectors and is absent too. Their whole machine is then off, which is one fault. */
	readonly absentHolder?: string | undefined;
}

export function minersIn(results: readonly Result[]): ActorId[] {
	return [...new Set(results.map(({ miner }) => miner))].sort((a, b) => a - b);
}

function addressesIn(results: readonly Result[]): string {
	return minersIn(results).map(minerAddress).join();
}

/**
 * No server is left for this part. The machines that we have seen ready for WindowPoSt are named first, because a
 * cluster's sealing machines may have been off for weeks.
 */
export function outageFacts(
	results: readonly Result[],
	provingHosts: ReadonlySet<string>,
): Facts<'miner-software-down'> {
	const { record, part, faults: all } = results[0] as Result;
	const faults = all.toSorted((a, b) => Number(provingHosts.has(b.host)) - Number(provingHosts.has(a.host)));
	const { title, advice, isStalled, sparesBlocks, skipped } = faults[0] as Fault;
	const reasons = faults.slice(0, NAMED_SERVERS).map(({ reason }) => reason);
	const lost = sparesBlocks ? 'sends no proofs' : 'mines no blocks, sends no proofs and declares no recoveries';
	const consequence = skipped ? 'cannot prove those sectors' : lost;
	return {
		component: part,
		miner: addressesIn(results),
		title,
		reason: `${reasons.join(' ')} Until this is fixed, ${PROGRAMS[record.program].name} ${consequence}.`,
		advice,
		// The notification waits, in case this is only a restart. A stall has already lasted longer than one.
		...(!isStalled && { graceEpochs: limits.restartEpochs }),
	};
}

/** The program still sends its proofs, but they skip the sectors that only the failed machines served. */
export function skipFacts(results: readonly Result[], { reason, advice }: Fault): Facts<'miner-software-down'> {
	const { name } = PROGRAMS[(results[0] as Result).record.program];
	const node = results.find(({ absentHolder }) => absentHolder)?.absentHolder;
	const count = results.reduce((sum, { unserved }) => sum + (unserved?.skips.count ?? 0), 0);
	return {
		component: 'caller-process',
		miner: addressesIn(results),
		count,
		...(node !== undefined && { node }),
		title: `${name} cannot read the sectors of a machine`,
		reason: `${reason} No other machine serves its sectors. Until this is fixed, ${name} cannot prove up to ${countOf(count, 'sector')}, for deadlines or for blocks.`,
		advice,
		graceEpochs: limits.restartEpochs,
	};
}

/** The program still sends its proofs, so the miners stay safe. */
export function blockFacts(results: readonly Result[], fault: Fault): Facts<'miner-software-down'> {
	const { reason, advice, stopsBlocks } = fault;
	const { record } = results[0] as Result;
	return {
		component: 'block',
		miner: addressesIn(results),
		title: `${PROGRAMS[record.program].name} mines no blocks`,
		reason: stopsBlocks ? reason : `${reason} No other machine runs WinningPoSt.`,
		advice,
		graceEpochs: limits.restartEpochs,
	};
}

/** One server fails, and the program may still work. */
export function warningFacts(results: readonly Result[], fault: Fault): Facts<'miner-software-down'> {
	const { title, reason, advice, epochsBehind } = fault;
	const { record, part } = results[0] as Result;
	const server = part === 'caller-process' ? 'machine' : 'full node';
	return {
		component: 'caller-spare',
		severity: 'warning',
		miner: addressesIn(results),
		title: epochsBehind ? title : `A ${server} of ${PROGRAMS[record.program].name} fails its probe`,
		reason,
		advice,
		// A lag has already outlasted a restart.
		...(!epochsBehind && { graceEpochs: limits.restartEpochs }),
	};
}
