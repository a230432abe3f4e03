/** The first step of `evaluate`: compare a miner's live sectors with the storage paths. */
import { Bitfield, unionOf } from '../../../domain/bitfield.ts';
import type { PartitionState } from '../../../domain/chain/chain.ts';
import { assert, PosterError } from '../../../domain/errors.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Holdings, StorageProblem } from '../../../ports/vanilla.ts';
import { countOf } from '../../../text/format.ts';
import { listText } from '../../../text/lists.ts';
import { isUrl } from '../../base/config/config.ts';
import type { MinerState } from '../../monitoring/observations/sectors/api.ts';
import { permissionAdvice } from '../../proving/storage/access-advice.ts';
import { type EvaluationParts, POLL_MS } from './parts.ts';
import { allRanges, firstRanges, notRun, type Outcome } from './result.ts';

const MOUNT_ADVICE =
	'Mount the paths of those sectors, and name every path with --storage. If only other machines have them, each of those needs a storage node.';
const INDEX_ADVICE =
	'The others may be on other machines, but your miner software did not list those. Check that it runs and that this command has its admin token, or name every path with --storage.';

export const NO_SECTORS = notRun('every live sector is faulty, or there is none', 'Name another miner with --miner.');

/** A sector that is already faulty fails no step, even if it is declared recovered. */
export const healthyIn = ({ live, faulty }: PartitionState): Bitfield => live.subtract(faulty);

/** Waits until every path is listed, or has had the time that a node allows. Rejects `vanilla-unavailable`. */
export async function awaitListing(parts: EvaluationParts, miners: readonly ActorId[]): Promise<void> {
	const { clock, core, alarms, scans, signal } = parts;
	const startedMs = clock.now();
	for (;;) {
		const failure = alarms.list().find(({ code, subject }) => code === 'storage-unavailable' && subject === 'worker');
		if (failure?.code === 'storage-unavailable') {
			throw new PosterError('vanilla-unavailable', failure.facts.reason, {
				advice: 'Check that this user can list the storage paths, and run the command again.',
			});
		}
		const problems = [...scans.values()].flatMap((scan) => scan.problems);
		const mayAskAgain = clock.now() - startedMs < limits.discoveryMs;
		const pending = problems.filter((problem) => problem.cause === 'listing' || (mayAskAgain && isFailedCall(problem)));
		const listing = [...new Set(pending.map(({ path }) => path))];
		const found = scans.values().reduce((sum, scan) => sum + countIn(scan), 0);
		const share = (clock.now() - startedMs) / limits.pathListingMs;
		// A check asks the core which sectors this node has, and the core learns of a scan a moment later.
		const isCurrent = scans.size === miners.length && core.ownSectorCount() === found;
		if ((isCurrent && listing.length === 0) || share >= 1) return;
		parts.progress(`Listing ${listText(listing, 'paths') || 'the storage paths'}`, countOf(found, 'sector'), share);
		if (listing.length > 0) parts.rescan();
		await clock.sleep(POLL_MS, signal);
	}
}

/** The miner software did not give its index, which lists the sectors on other machines. */
const isFailedCall = ({ path }: StorageProblem): boolean => isUrl(path);

function countIn({ pages }: Holdings): number {
	return pages.values().reduce((sum, { size }) => sum + size, 0);
}

export async function findSectors(parts: EvaluationParts, miner: ActorId): Promise<Outcome> {
	const { core, health, scans } = parts;
	const summary = await health.refresh(miner);
	const { deadlines } = stateOf(parts, miner);
	const held = core.holdingsOf(core.self, miner);
	const notHeld = (sectors: Bitfield): Bitfield => sectors.subtract(held?.intersect(sectors) ?? Bitfield.empty);
	const absent = deadlines.map(({ partitions }) => unionOf(partitions.map(healthyIn).map(notHeld)));
	// The files of a new sector may still be on their way to storage. The summary only counts such sectors, so a
	// deadline's absent sectors are excused if there are no more of them than that.
	const arriving = unionOf(absent.filter(({ size }, index) => size <= (summary.deadlines[index]?.arriving ?? 0)));
	const missing = unionOf(absent).subtract(arriving);
	const faulty = unionOf(deadlines.flatMap(({ partitions }) => partitions.map((sets) => sets.faulty)));
	const detailLine = (what: string, sectors: Bitfield): string[] =>
		sectors.size === 0 ? [] : [`${what}: ${firstRanges(sectors)}`];
	const details = [
		...detailLine('Not found', missing),
		...detailLine('New, and not on these paths yet', arriving),
		...detailLine('Already faulty, and not counted', faulty),
		...(scans.get(miner)?.problems ?? []).map(({ path, reason }) =>
			reason.includes(path) ? reason : `${path}: ${reason}`,
		),
	];
	const due = summary.live - faulty.size;
	const found = due - missing.size - arriving.size;
	const sets = { missing: allRanges(missing), arriving: allRanges(arriving), faulty: allRanges(faulty) };
	const shown = { details, facts: { live: summary.live, found, ...sets } };
	if (due === 0) return { ...NO_SECTORS, ...shown };
	const text = `found ${found} of ${countOf(due, 'sector')}`;
	if (missing.size === 0) return { status: 'passed', text, ...shown };
	const failedCall = scans.get(miner)?.problems.find(isFailedCall);
	const denied = scans.get(miner)?.problems.find(({ cause }) => cause === 'denied');
	if (!denied && (failedCall || parts.lacksIndex))
		return { ...notRun(text, failedCall?.advice ?? INDEX_ADVICE), ...shown };
	const advice = denied ? permissionAdvice('this machine', denied.path, denied.reason) : MOUNT_ADVICE;
	return { status: 'failed', text, advice, ...shown };
}

export function stateOf({ health }: EvaluationParts, miner: ActorId): MinerState {
	const state = health.state(miner);
	assert(state !== undefined, 'a refresh has read the miner');
	return state;
}
