/** The first two steps of `evaluate`: find a miner's live sectors, and read those of one deadline. */
import { minerAddress } from '../../../codec/address.ts';
import { Bitfield } from '../../../domain/bitfield.ts';
import type { PartitionState } from '../../../domain/chain.ts';
import { assert, PosterError } from '../../../domain/errors.ts';
import { type ActorId, deadlineIndex } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Holdings } from '../../../ports/vanilla.ts';
import { countOf, duration } from '../../../text/format.ts';
import { listText } from '../../../text/lists.ts';
import type { MinerState } from '../../monitoring/observations/sectors/api.ts';
import { type CheckReport, checkDeadline } from '../../monitoring/observations/sectors/reports.ts';
import { type EvaluationParts, POLL_MS } from './parts.ts';
import { allRanges, firstRanges, notRun, type Outcome } from './result.ts';

const NO_SECTORS = notRun('every live sector is faulty, or there is none', 'Name another miner with --miner.');

/** A sector that is already faulty fails no step, even if it is declared recovered. */
const healthyIn = ({ live, faulty }: PartitionState): Bitfield => live.subtract(faulty);
const joined = (sets: readonly Bitfield[]): Bitfield => Bitfield.of(sets.flatMap((set) => [...set]));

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
		const listing = [...new Set(problems.filter(({ cause }) => cause === 'listing').map(({ path }) => path))];
		const found = scans.values().reduce((sum, scan) => sum + countIn(scan), 0);
		const share = (clock.now() - startedMs) / limits.pathListingMs;
		// A check asks the core which sectors this node has, and the core learns of a scan a moment later.
		const isCurrent = scans.size === miners.length && core.ownSectorCount() === found;
		if ((isCurrent && listing.length === 0) || share >= 1) return;
		parts.progress(`Listing ${listText(listing, 'paths') || 'the storage paths'}: ${countOf(found, 'sector')}`, share);
		if (listing.length > 0) parts.rescan();
		await clock.sleep(POLL_MS, signal);
	}
}

function countIn({ pages }: Holdings): number {
	return pages.values().reduce((sum, { size }) => sum + size, 0);
}

export async function findSectors(parts: EvaluationParts, miner: ActorId): Promise<Outcome> {
	const { core, health, scans } = parts;
	const summary = await health.refresh(miner);
	const { deadlines } = stateOf(parts, miner);
	const held = core.holdingsOf(core.self, miner);
	const absent = deadlines.map(({ partitions }) =>
		joined(partitions.map(healthyIn).map((due) => due.subtract(held?.intersect(due) ?? Bitfield.empty))),
	);
	const arriving = joined(absent.filter(({ size }, index) => size <= (summary.deadlines[index]?.arriving ?? 0)));
	const missing = joined(absent).subtract(arriving);
	const faulty = joined(deadlines.flatMap(({ partitions }) => partitions.map((sets) => sets.faulty)));
	const named = (what: string, sectors: Bitfield): string[] =>
		sectors.size === 0 ? [] : [`${what}: ${firstRanges(sectors)}`];
	const details = [
		...named('Not found', missing),
		...named('New, and not on these paths yet', arriving),
		...named('Already faulty, and not counted', faulty),
		...(scans.get(miner)?.problems ?? []).map(({ path, reason }) => `${path}: ${reason}`),
	];
	const due = summary.live - faulty.size;
	const found = due - missing.size - arriving.size;
	const sets = { missing: allRanges(missing), arriving: allRanges(arriving), faulty: allRanges(faulty) };
	const shown = { details, facts: { live: summary.live, found, ...sets } };
	if (due === 0) return { ...NO_SECTORS, ...shown };
	const text = `found ${found} of ${countOf(due, 'sector')}`;
	if (missing.size === 0) return { status: 'passed', text, ...shown };
	const advice =
		'Mount the paths of those sectors, and name every path with --storage. If only other machines have them, each of those needs a storage node.';
	return { status: 'failed', text, advice, ...shown };
}

/** Checks the next deadline that has sectors to prove. `onRead` gets the report. */
export async function readSectors(
	parts: EvaluationParts,
	miner: ActorId,
	onRead: (report: CheckReport) => void,
): Promise<Outcome> {
	const { clock, health, signal } = parts;
	await health.refresh(miner);
	const deadline = nextDeadline(stateOf(parts, miner));
	if (deadline === undefined) return NO_SECTORS;
	const title = `Reading deadline ${deadline} of ${minerAddress(miner)}`;
	const startedMs = clock.now();
	const report = await checkDeadline(health, {
		miner,
		deadline: deadlineIndex(deadline),
		select: healthyIn,
		progress: ({ checked, total }) => parts.progress(`${title}: ${checked} of ${total}`, checked / total),
		signal,
	});
	onRead(report);
	const ms = clock.now() - startedMs;
	const { good, checked, sectors } = report;
	const bad = Bitfield.of(sectors.filter(({ status }) => status === 'bad').map(({ sector }) => sector));
	const shown = {
		text: `read ${good} of ${countOf(checked, 'sector')} of deadline ${deadline} in ${duration(ms)}`,
		details: problemLines(report),
		facts: { deadline, checked, good, bad: allRanges(bad), ms },
	};
	if (bad.size === 0) return { status: 'passed', ...shown };
	const advice =
		'Check that this user can read those files. If they are damaged, your own prover will fail on them too: see docs/lost-sectors.md.';
	return { status: 'failed', advice, ...shown };
}

function nextDeadline({ deadlines, head, current }: MinerState): number | undefined {
	const nextChallenge = (challenge: number): number =>
		challenge + (challenge > head.height ? 0 : current.provingPeriod);
	return deadlines
		.filter(({ partitions }) => partitions.some((sets) => healthyIn(sets).size > 0))
		.sort((a, b) => nextChallenge(a.challenge) - nextChallenge(b.challenge))[0]?.index;
}

/** One line for each path and cause, with the error of its first sector. */
function problemLines({ sectors }: CheckReport): string[] {
	const problems = sectors.flatMap((sector) => sector.problems);
	return [...Map.groupBy(problems, ({ path, cause }) => `${path} ${cause}`).values()].map((group) => {
		const numbers = Bitfield.of(group.map(({ sector }) => sector));
		const { path, cause, detail } = group[0] as (typeof group)[number];
		const why = path === null && cause === 'missing' ? 'no storage path has the files' : detail;
		const place = path === null || why.includes(path) ? '' : ` on ${path}`;
		return `${numbers.size === 1 ? 'Sector' : 'Sectors'} ${firstRanges(numbers)}${place}: ${why}`;
	});
}

function stateOf({ health }: EvaluationParts, miner: ActorId): MinerState {
	const state = health.state(miner);
	assert(state !== undefined, 'a refresh has read the miner');
	return state;
}
