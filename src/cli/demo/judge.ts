/** Decides from the chain state whether the demo passed, and collects the nodes' timings. */
import { minerAddress } from '../../codec/chain/address.ts';
import type { StatisticsReport } from '../../devnet/statistics.ts';
import { type ClaimsReport, COMPUTE_STEPS, type StepMs } from '../../node/entry/reports.ts';
import { countOf } from '../../text/format.ts';
import type { Cluster } from './cluster.ts';
import type { Disputes, Receipt } from './devnet-client.ts';
import type { Observer } from './observer.ts';
import { CONTROL_MINER, MINER, PARTITIONS } from './plan.ts';
import { type DemoSummary, median } from './summary.ts';
import type { Abandoned, Kill } from './victims.ts';

export interface Evidence extends Pick<DemoSummary, 'holders' | 'stageMs' | 'wallMs'> {
	readonly stats: StatisticsReport;
	/** Faulty sectors of the mesh's miner. The chain also accepts a proof that skips sectors. */
	readonly faults: number;
	readonly kills: readonly Kill[];
	readonly abandoned: readonly Abandoned[];
	/** Receipt of the message with the tampered proof. */
	readonly tampered: Receipt;
	/** Disputes of the mesh's proofs. */
	readonly honest: Disputes;
	/** Disputes of the tampered proof (control-experiment.ts). */
	readonly control: Disputes;
	readonly died: readonly string[];
}

export function judge(evidence: Evidence): DemoSummary {
	const { stats, faults, kills, abandoned, tampered, holders, stageMs, died, wallMs } = evidence;
	const meshPartitions = stats.partitions.filter(({ miner }) => miner === minerAddress(MINER));
	const control = stats.partitions.filter(({ miner }) => miner === minerAddress(CONTROL_MINER));
	const proven = meshPartitions.filter(({ accepted }) => accepted > 0).length;
	const missed = meshPartitions.filter((partition) => partition.missed).length;
	const duplicateSubmissions = meshPartitions.reduce((sum, { messages }) => sum + Math.max(0, messages - 1), 0);
	const takeoverMs = abandoned.flatMap(({ claim, wallMs: killMs }) =>
		claim === undefined ? [] : claim.wallMs - killMs,
	);
	const disputes = {
		honest: evidence.honest.made,
		honestSurvived: evidence.honest.survived,
		tampered: control.filter(({ accepted }) => accepted > 0).length,
		tamperedLost: evidence.control.lost,
	};
	const rules: readonly (readonly [holds: boolean, failure: string])[] = [
		[proven === PARTITIONS && missed === 0, `only ${proven} of ${PARTITIONS} partitions were proven before the close`],
		[faults === 0, `${countOf(faults, 'sector')} became faulty`],
		[duplicateSubmissions === 0, `${duplicateSubmissions} duplicate messages landed`],
		[kills.length > 0, 'no node was killed'],
		[
			takeoverMs.length === abandoned.length,
			`only ${takeoverMs.length} of ${abandoned.length} abandoned partitions were taken over`,
		],
		[disputes.honest === proven, `only ${disputes.honest} of ${proven} accepted proofs were disputed`],
		[disputes.honestSurvived === disputes.honest, 'an accepted proof lost its dispute'],
		[tampered.exitCode === 0 && disputes.tampered === 1, 'the chain did not record the tampered proof'],
		[disputes.tamperedLost === disputes.tampered, 'the tampered proof survived its dispute'],
		[died.length === 0, `nodes exited unexpectedly: ${died.join(', ')}`],
	];
	const failures = rules.filter(([holds]) => !holds).map(([, failure]) => failure);
	return {
		ok: failures.length === 0,
		partitions: PARTITIONS,
		proven,
		missed,
		faults,
		killed: kills.length,
		victims: kills.map(({ name }) => name),
		takeovers: takeoverMs.length,
		takeoverMs,
		duplicateSubmissions,
		disputes,
		holders,
		stageMs,
		wallMs,
		failures,
		folder: null,
	};
}

/** Returns the median time of each step, as measured by each partition's prover. Killed provers are excluded. */
export async function measure(
	cluster: Cluster,
	observer: Observer,
	report: ClaimsReport | undefined,
): Promise<DemoSummary['stageMs']> {
	const claims = report?.claims.filter(({ kind }) => kind === 'post') ?? [];
	const measured: StepMs[] = [];
	for (const { work, result } of claims) {
		const prover = result === null ? undefined : cluster.nodes.get(result.prover);
		if (prover?.running !== true) continue;
		const { times } = await prover.get('/times');
		measured.push(times[work] ?? {});
	}
	const defined = (values: readonly (number | undefined)[]): number[] => values.filter((value) => value !== undefined);
	const steps = COMPUTE_STEPS.map((step) => [step, median(defined(measured.map((times) => times[step])))] as const);
	const submit = median(defined(claims.map(({ work }) => observer.submitMs(work))));
	return { ...Object.fromEntries(steps), submit } as DemoSummary['stageMs'];
}
