/** The last step of `evaluate`: prove one real partition as `compute` does, and ask `plan` what its time means. */
import { assert, expected, PosterError } from '../../../domain/errors.ts';
import { actorId, deadlineIndex, partitionIndex } from '../../../domain/ids.ts';
import { bytesText, countOf, duration } from '../../../text/format.ts';
import type { ControlEvent } from '../../base/runtime/event-hub.ts';
import type { MinerSummary } from '../../monitoring/observations/sectors/api.ts';
import { type PlannedDeadline, plan } from '../../monitoring/verdict/planning/plan.ts';
import { whyNot } from '../../monitoring/verdict/planning/problems.ts';
import { EXPIRED } from '../../operations/compute/runs.ts';
import type { ComputePartition } from '../../operations/control/api.ts';
import { memoryShortage } from '../../proving/workers/shortages.ts';
import { type EvaluationParts, POLL_MS } from './parts.ts';
import { awaitFreeDisks, type DeadlineRead } from './read.ts';
import { notRun, type Outcome } from './result.ts';

/** How long we wait for `plan` to know the proof's time, which it learns from the node's next heartbeat. */
const ESTIMATE_MS = 60_000;
const MIB = 2 ** 20;
const PROVER_ADVICE =
	'Check the parameters with `poster-node params verify --dir DIR`, the free space in TMPDIR, and the kernel log for a lack of memory.';

const TOO_SLOW = notRun(
	'our proof did not finish in the time of four deadlines',
	'It gets only the CPU time that other programs leave. Run the command while this machine is not sealing, with --gpus, or on another machine that mounts the sectors.',
);

export const MEMORY_ADVICE = 'Free that memory, or run the command on a larger machine that mounts the sectors.';

/** `read` must have a good sector. Rejects if the proof fails. */
export async function proveOnePartition(
	parts: EvaluationParts,
	summary: MinerSummary,
	read: DeadlineRead,
): Promise<Outcome> {
	await awaitFreeDisks(parts, [actorId(summary.minerId)]);
	const workload = { ...parts, members: 1, proofTypes: [summary.proofType] };
	const shortage = memoryShortage(workload, await parts.workers.usableMemory());
	if (shortage !== undefined) return notRun(shortage.reason, MEMORY_ADVICE);
	const slotFault = parts.core.view(() => false).alarms.find((alarm) => alarm.code === 'slot-out-of-service')?.facts;
	if (slotFault !== undefined) return notRun(slotFault.reason, slotFault.advice ?? PROVER_ADVICE);
	const { deadline } = read;
	const computed = await compute(parts, summary, read);
	if (computed === undefined) return TOO_SLOW;
	const { row, proofFacts } = computed;
	const sectors = row.sectors - row.skipped.length;
	const ms = row.stepMs.prove ?? 0;
	const peakBytes = typeof proofFacts['peakRssMb'] === 'number' ? proofFacts['peakRssMb'] * MIB : null;
	const device = String(proofFacts['device']);
	const fullest = await fullestDeadline(parts, summary);
	return {
		status: 'passed',
		text: `our proof of ${countOf(sectors, 'sector')} of deadline ${deadline} verifies`,
		details: [
			`It took ${duration(ms)} on ${device === 'cpu' ? 'the CPU' : device}${peakBytes === null ? '' : `, and ${bytesText(peakBytes)} of memory`}.`,
			capacityText(fullest),
		],
		facts: {
			deadline,
			partition: row.partition,
			sectors,
			ms,
			peakBytes,
			device,
			fullestPartitions: fullest?.partitions ?? null,
			neededMs: fullest?.neededMs ?? null,
			fits: fullest === undefined ? null : fullest.spareMs >= 0,
		},
	};
}

/**
 * Proves the deadline's fullest partition as a dry run. `proofFacts` come from the `proof-made` event. A node would
 * retry a failed proof until the run expires, but this rejects at the first failure. Undefined if the run expires.
 */
async function compute(
	{ clock, hub, runs, progress, signal }: EvaluationParts,
	{ miner, minerId }: MinerSummary,
	read: DeadlineRead,
): Promise<{ row: ComputePartition; proofFacts: ControlEvent['facts'] } | undefined> {
	let proofFacts: ControlEvent['facts'] = {};
	let failure: PosterError | undefined;
	let percent = 0;
	using stack = new DisposableStack();
	stack.defer(
		hub.subscribe((event) => {
			if (event.type === 'proof-made') proofFacts = event.facts;
			failure ??= failureIn(event);
		}),
	);
	const deadline = deadlineIndex(read.deadline);
	const partition = partitionIndex(fullestPartition(read));
	const id = await runs.start({ miner: actorId(minerId), deadline, partition, submit: false });
	stack.defer(() => runs.cancel(id));
	for (;;) {
		const run = runs.state(id);
		assert(run !== undefined, 'the node keeps its only run');
		const [row] = run.partitions;
		if (failure === undefined && row?.proof) return { row, proofFacts };
		if (failure === undefined && run.error === EXPIRED) return undefined;
		if (failure !== undefined) throw failure;
		// The run has ended without an attempt to prove, for example because a call to the full node failed.
		if (run.state !== 'running') {
			const why = run.error ?? 'the partition has no sectors to prove any more';
			throw new PosterError('compute-failed', why, { advice: 'Run the command again.' });
		}
		if (row?.phase === 'prove') percent = Math.floor(row.permille / 10);
		const title = `Proving ${miner} deadline ${deadline} partition ${partition}`;
		progress(title, `${percent} % after ${duration(run.wallMs)}`, percent / 100);
		await clock.sleep(POLL_MS, signal);
	}
}

/** The code is `prover-failed` only for a proof that is bad. A crashed worker or a failed read shows nothing about that. */
function failureIn({ type, facts }: ControlEvent): PosterError | undefined {
	const failure = (code: unknown, text: string): PosterError =>
		new PosterError(String(code), text, { advice: PROVER_ADVICE });
	if (type === 'proof-failed') return failure(facts['code'], String(facts['message']));
	if (type === 'alarm' && facts['code'] === 'bad-result') return failure('prover-failed', 'our proof does not verify');
	if (type === 'release' && facts['reason'] === 'failed')
		return failure(facts['cause'], `the attempt failed with ${facts['cause']}`);
	return undefined;
}

function fullestPartition({ sectors }: DeadlineRead): number {
	const good = sectors.filter(({ status }) => status === 'good');
	const [fullest] = [...Map.groupBy(good, ({ partition }) => partition)].sort(([, a], [, b]) => b.length - a.length);
	assert(fullest !== undefined, 'the deadline has a good sector');
	return fullest[0];
}

type TimedDeadline = PlannedDeadline & Readonly<Record<'neededMs' | 'spareMs', number>>;

/** Plans as if this machine proved every partition of this miner, and of no other. */
async function fullestDeadline(
	{ clock, health, situation, signal }: EvaluationParts,
	summary: MinerSummary,
): Promise<TimedDeadline | undefined> {
	const miner = actorId(summary.minerId);
	// A full node that is down by now must not cost the result of the proof.
	const fresh = await health.refresh(miner).catch(expected);
	const summaries = [fresh instanceof PosterError ? summary : fresh];
	const alone = { miners: [miner], summaries, modeOf: () => 'active' as const };
	for (const endMs = clock.now() + ESTIMATE_MS; clock.now() < endMs; await clock.sleep(POLL_MS, signal)) {
		const { deadlines } = plan({ ...situation(), ...alone }, {});
		const timed = deadlines.filter((row): row is TimedDeadline => row.neededMs !== null && row.spareMs !== null);
		const [fullest] = timed.sort((a, b) => b.partitions - a.partitions || a.spareMs - b.spareMs);
		if (fullest !== undefined) return fullest;
	}
	return undefined;
}

function capacityText(fullest: TimedDeadline | undefined): string {
	if (fullest === undefined) return 'That time includes a failed attempt, so it gives no estimate for a deadline.';
	const { partitions, neededMs, spareMs, slowStorage } = fullest;
	const need = `${countOf(partitions, 'partition')} in ${duration(neededMs)}, of ${duration(neededMs + spareMs)} allowed`;
	if (spareMs >= 0) return `This machine would manage the fullest deadline: ${need}.`;
	const remedy = slowStorage
		? `The storage is too slow: ${whyNot({ ...fullest, problems: ['slow-storage'] })}.`
		: 'It needs further provers, or a GPU: try --gpus.';
	return `This machine alone would NOT manage the fullest deadline: ${need}. ${remedy}`;
}
