/** The step of `evaluate` that reads one deadline as `check` does, while the miner's own system leaves the disks free. */
import { minerAddress } from '../../../codec/chain/address.ts';
import { Bitfield } from '../../../domain/bitfield.ts';
import { type ActorId, deadlineIndex } from '../../../domain/ids.ts';
import { countOf, duration } from '../../../text/format.ts';
import type { DeadlineSectors, MinerState } from '../../monitoring/observations/sectors/api.ts';
import { readPauseEpochs } from '../../monitoring/observations/sectors/checks/read-pause.ts';
import {
	type CheckedSector,
	type CheckReport,
	checkDeadline,
} from '../../monitoring/observations/sectors/reports/reports.ts';
import { type EvaluationParts, POLL_MS } from './parts.ts';
import { allRanges, firstRanges, type Outcome } from './result.ts';
import { healthyIn, NO_SECTORS, stateOf } from './sectors.ts';

export type DeadlineRead = Pick<CheckReport, 'deadline' | 'sectors'>;

/**
 * Our reads must not slow down a real proof. So this waits until the miner software is not reading for one of these
 * miners, and returns that miner.
 */
export async function awaitFreeDisks(parts: EvaluationParts, miners: readonly ActorId[]): Promise<ActorId> {
	const { clock, core, health, signal } = parts;
	const pauseMs = (miner: ActorId): number => {
		const state = health.state(miner);
		return state === undefined ? 0 : readPauseEpochs(state) * core.longEpochMs();
	};
	const next = (): ActorId => miners.reduce((a, b) => (pauseMs(b) < pauseMs(a) ? b : a));
	// The wait ends even if the full node stalls.
	const endMs = clock.now() + pauseMs(next());
	while (pauseMs(next()) > 0 && clock.now() < endMs) {
		const title = `Leaving the disks to your own prover until its proof for ${minerAddress(next())} lands`;
		parts.progress(title, `at most ${duration(endMs - clock.now())}`, 0);
		await clock.sleep(POLL_MS, signal);
	}
	return next();
}

/** Checks the next deadline that has sectors to prove. `onRead` is called if one of them is good. */
export async function readSectors(
	parts: EvaluationParts,
	miner: ActorId,
	onRead: (read: DeadlineRead) => void,
): Promise<Outcome> {
	await parts.health.refresh(miner);
	const next = nextDeadline(stateOf(parts, miner));
	if (next === undefined) return NO_SECTORS;
	const { ms, ...read } = await checkPartitions(parts, miner, next);
	const { deadline, sectors } = read;
	const bad = Bitfield.of(sectors.filter(({ status }) => status === 'bad').map(({ sector }) => sector));
	const checked = sectors.length;
	const good = sectors.length - bad.size;
	if (good > 0) onRead(read);
	const shown = {
		text: `read ${good} of ${countOf(checked, 'sector')} of deadline ${deadline} in ${duration(ms)}`,
		details: problemLines(read),
		facts: { deadline, checked, good, bad: allRanges(bad), ms },
	};
	if (bad.size === 0) return { status: 'passed', ...shown };
	// A disk or machine that does not answer shows nothing about its sectors.
	const isUnanswered = ({ status, problems }: CheckedSector): boolean =>
		status === 'good' || problems.some(({ cause }) => cause === 'unavailable');
	return { status: sectors.every(isUnanswered) ? 'not-run' : 'failed', advice: adviceFor(read), ...shown };
}

/** Only a file that was reached can be damaged. */
function adviceFor({ sectors }: DeadlineRead): string {
	const causes = sectors.flatMap(({ problems }) => problems.map(({ cause }) => cause));
	if (causes.every((cause) => cause === 'missing' || cause === 'unavailable'))
		return 'Check that the disks of those sectors are mounted, and that their machines are reachable. If the files are gone, see docs/lost-sectors.md.';
	return 'Check that this user can read those files. If they are damaged, your own prover will fail on them too: see docs/lost-sectors.md.';
}

/** One partition at a time, because the miner's next challenge can come in between. `ms` excludes such waits. */
async function checkPartitions(
	parts: EvaluationParts,
	miner: ActorId,
	{ index: deadline, partitions }: DeadlineSectors,
): Promise<DeadlineRead & { readonly ms: number }> {
	const { clock, health, signal } = parts;
	const title = `Reading deadline ${deadline} of ${minerAddress(miner)}`;
	const total = partitions.reduce((sum, sets) => sum + healthyIn(sets).size, 0);
	const show = (done: number): void => parts.progress(title, `${done} of ${countOf(total, 'sector')}`, done / total);
	const sectors: CheckedSector[] = [];
	let ms = 0;
	for (const partition of partitions.keys()) {
		await awaitFreeDisks(parts, [miner]);
		const startedMs = clock.now();
		const report = await checkDeadline(health, {
			miner,
			deadline: deadlineIndex(deadline),
			select: (sets, index) => (index === partition ? healthyIn(sets) : Bitfield.empty),
			progress: ({ checked }) => show(sectors.length + checked),
			signal,
		});
		sectors.push(...report.sectors);
		ms += clock.now() - startedMs;
	}
	return { deadline, sectors, ms };
}

function nextDeadline({ deadlines, head, current }: MinerState): DeadlineSectors | undefined {
	const nextChallenge = (challenge: number): number =>
		challenge + (challenge > head.height ? 0 : current.provingPeriod);
	return deadlines
		.filter(({ partitions }) => partitions.some((sets) => healthyIn(sets).size > 0))
		.sort((a, b) => nextChallenge(a.challenge) - nextChallenge(b.challenge))[0];
}

/** One line for each path and cause, with the error of its first sector. */
function problemLines({ sectors }: DeadlineRead): string[] {
	const problems = sectors.flatMap((sector) => sector.problems);
	return [...Map.groupBy(problems, ({ path, cause }) => `${path} ${cause}`).values()].map((group) => {
		const numbers = Bitfield.of(group.map(({ sector }) => sector));
		const { path, cause, detail } = group[0] as (typeof group)[number];
		const why = path === null && cause === 'missing' ? 'no storage path has the files' : detail;
		const place = path === null || why.includes(path) ? '' : ` on ${path}`;
		return `${numbers.size === 1 ? 'Sector' : 'Sectors'} ${firstRanges(numbers)}${place}: ${why}`;
	});
}
