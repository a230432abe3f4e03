/** The rehearsal's verdict, performance targets and output. A figure that was not measured is null. */
import type { Disputes } from '../../../src/cli/demo/devnet-client.ts';
import { REAL_POLICY } from '../../../src/devnet/policy.ts';
import { duration } from '../../../src/text/format.ts';
import type { MessageCheck } from './chain-messages.ts';
import type { IdleCalls, TimedReport } from './fleet.ts';
import type { Options } from './options.ts';
import { CHAIN_NODE, EPOCH_MS, lostSectors, STORAGE_NODES } from './plan.ts';

export interface IndexCost {
	readonly sectors: number;
	readonly ms: number;
	/** Of the largest storage node. */
	readonly peakRssMb: number;
	readonly idleRescanCpuMs: number | null;
}

/** Filled in stage by stage, so that a failed run still reports what it measured. */
export interface Results {
	error?: string;
	stageMs: Record<string, number | null>;
	index?: IndexCost;
	/** The same with a tenth of the sectors. */
	baseline?: IndexCost;
	streamPercent?: number;
	peaks?: Record<'rssMb' | 'loopP99Ms' | 'turnCpuMs', Record<string, number>>;
	proving?: {
		killedAtSectors: number | null;
		killedProver: string | null;
		proofsStarted: number;
		proverCpuSeconds: number;
	};
	chain?: { provenSectors: number; skipped: number; missed: number; paidTwice: number; disputes: Disputes };
	recovery?: Recovery;
	idle?: IdleCalls;
	reports?: readonly TimedReport[];
}

/** The outcome of `--lose-disk`. The counts cover both proving periods. */
export interface Recovery {
	/** Sectors that were faulty after the first deadline and are active after the second. */
	readonly recovered: number;
	readonly missed: number;
	readonly paidTwice: number;
	readonly powerBytes: { readonly atStart: number; readonly afterLoss: number; readonly atEnd: number };
	readonly messages: MessageCheck;
}

export const SNARK_NOTICE = {
	'stand-in': 'SNARK: stand-in. A test program makes each proof from the test trapdoor. Every other step is real.',
	real: 'SNARK: real, with test parameters. The sectors are all zeros, which prove faster than sealed data.',
};

export function note(text: string) {
	console.log(`${duration(performance.now()).padStart(6)}  ${text}`);
}

export function makeReport(options: Options, results: Results) {
	const { chain, index, baseline, peaks, proving, recovery, stageMs, idle, reports = [] } = results;
	const failures = failuresOf(options, results);
	return {
		ok: failures.length === 0,
		snark: options.snark,
		sectorSize: options.shape.sectorSize,
		rowsToDiscard: options.rowsToDiscard,
		miners: options.miners,
		indexedSectors: index?.sectors ?? null,
		partitions: options.partitions,
		provenSectors: null,
		skipped: null,
		missed: null,
		recovered: null,
		...chain,
		...recovery,
		stageMs,
		peakRssMb: peaks?.rssMb ?? {},
		eventLoopP99Ms: highest(peaks?.loopP99Ms),
		eventLoopP99MsByNode: peaks?.loopP99Ms ?? {},
		longestTurnCpuMs: highest(peaks?.turnCpuMs),
		longestTurnCpuMsByNode: peaks?.turnCpuMs ?? {},
		...proving,
		idleCallsPerEpoch: idle?.perEpoch ?? null,
		idleCallsByMethod: idle?.byMethod ?? {},
		reports,
		indexCost: [baseline, index].filter((cost) => cost !== undefined),
		targets: targetsOf(options, results),
		failures,
	};
}

function failuresOf(options: Options, { chain, recovery, error, reports = [] }: Results) {
	const { partitions, partitionSectors, loseDisk } = options;
	if (chain === undefined) return [error ?? 'The deadline did not finish.'];
	const { provenSectors, skipped, missed, paidTwice, disputes } = chain;
	const lost = lostSectors(options).flat().length;
	const due = partitions * partitionSectors - lost;
	return [
		error ?? false,
		provenSectors !== due && `${provenSectors} of ${due} sectors were proven.`,
		skipped !== lost && `${skipped} sectors were skipped, and ${lost} were lost.`,
		missed > 0 && `${missed} partitions were missed.`,
		paidTwice > 0 && `${paidTwice} duplicate messages landed.`,
		disputes.survived !== partitions && `${disputes.survived} of ${partitions} proofs survived a dispute.`,
		...reports.map(({ command, node, error: text }) => text !== null && `\`${command}\` failed on ${node}: ${text}`),
		...(loseDisk ? recoveryFailures(lost, options.shape.sectorSize, recovery) : []),
	].filter((failure) => failure !== false);
}

function recoveryFailures(lost: number, sectorSize: number, recovery: Recovery | undefined) {
	if (recovery === undefined) return ['The recovery did not finish.'];
	const { recovered, missed, paidTwice, powerBytes, messages } = recovery;
	const { atStart, afterLoss, atEnd } = powerBytes;
	return [
		recovered !== lost && `${recovered} of ${lost} lost sectors were recovered.`,
		missed > 0 && `${missed} partitions were missed in the two proving periods.`,
		paidTwice > 0 && `${paidTwice} duplicate messages landed in the two proving periods.`,
		(afterLoss !== atStart - lost * sectorSize || atEnd !== atStart) &&
			`The power went from ${atStart} to ${afterLoss} to ${atEnd} bytes.`,
		...messages.mismatches,
		(messages.trimmedSkips === 0 || messages.trimmedRecoveries === 0) &&
			'The skips and the recoveries must each include a set that release 0.2 encoded wrongly.',
	];
}

function targetsOf(options: Options, results: Results) {
	const { chain, index, baseline, peaks, stageMs, streamPercent, idle, reports } = results;
	type Value = number | null | undefined;
	const atMost = (name: string, max: number, value: Value = null) => ({
		name,
		value,
		target: `<= ${max}`,
		met: value === null ? null : value <= max,
	});
	const atLeast = (name: string, min: number, value: Value = null) => ({
		name,
		value,
		target: `>= ${min}`,
		met: value === null ? null : value >= min,
	});
	const growth = (key: 'ms' | 'peakRssMb') => index && baseline && Number((index[key] / baseline[key]).toFixed(1));
	const mainnetMs = (REAL_POLICY.challengeLookback + REAL_POLICY.challengeWindow) * EPOCH_MS;
	// "Near constant" allows twice the baseline, plus 100 ms because the CPU clock ticks in steps of 10 ms per process.
	const idleMs = 2 * (baseline?.idleRescanCpuMs ?? 0) + 100;
	const nonProverMb = highest(peaks?.rssMb, [CHAIN_NODE, ...STORAGE_NODES]);
	const common = [
		atMost('skipped sectors', lostSectors(options).flat().length, chain?.skipped),
		atMost('missed partitions', 0, chain?.missed),
		atMost('challenge to last proof, ms', mainnetMs, stageMs['challengeToProofs']),
		atMost('non-prover node with workers, peak RSS, MB', options.fleet ? 1_000 : 600, nonProverMb),
		atMost('event loop p99, worst node and stage, ms', 50, highest(peaks?.loopP99Ms)),
		atMost('longest event loop turn, worst node, CPU ms', 100, highest(peaks?.turnCpuMs)),
	];
	if (options.fleet) {
		return [
			...common,
			atMost('idle full node calls per epoch', 60, idle?.perEpoch),
			atMost('idle message executions per epoch', 1, idle?.executionsPerEpoch),
			atMost('slowest report, ms', 2_000, reports && Math.max(...reports.map(({ ms }) => ms))),
			atMost('lines of status', 30, reports?.find(({ command }) => command === 'status')?.lines),
		];
	}
	return [
		...common,
		atMost('warm restart to serving, ms', 10_000, stageMs['warmRestart']),
		atMost('index time at 10x the sectors, factor', 10, growth('ms')),
		atMost('memory at 10x the sectors, factor', 10, growth('peakRssMb')),
		atMost('idle rescan at 10x the sectors, CPU ms', idleMs, baseline && index?.idleRescanCpuMs),
		atLeast('structure-checked streams, % of plain HTTP', 15, streamPercent),
	];
}

function highest(byNode: Record<string, number> = {}, names = Object.keys(byNode)) {
	const values = names.flatMap((name) => byNode[name] ?? []);
	return values.length === 0 ? null : Math.max(...values);
}

export function reportText(report: ReturnType<typeof makeReport>) {
	const { ok, provenSectors, indexedSectors, partitions, failures } = report;
	const stages = Object.entries(report.stageMs).map(([name, ms]) => `${name} ${ms === null ? '-' : duration(ms)}`);
	const memory = Object.entries(report.peakRssMb).map(([name, mb]) => `${name} ${mb}`);
	const targets = report.targets.map(({ name, value, target, met }) => {
		const verdict = met === null ? 'not measured' : met ? 'met' : 'MISSED';
		return `  ${name.padEnd(44)}${String(value ?? '-').padStart(9)}  ${target.padEnd(12)}${verdict}`;
	});
	return [
		'',
		ok
			? `Passed: ${indexedSectors} sectors indexed, ${provenSectors} proven, ${partitions} of ${partitions} disputes survived.`
			: `FAILED: ${failures.join(' ')}`,
		...(ok && report.messages !== undefined
			? [
					`Lost disk: ${report.skipped} sectors skipped and ${report.recovered} recovered. Filecoin's libraries decoded all ${report.messages.decoded} messages.`,
				]
			: []),
		SNARK_NOTICE[report.snark],
		`Stages: ${stages.join(', ')}`,
		`Peak RSS in MB: ${memory.join(', ')}`,
		...report.reports.map(
			({ command, node, ms, lines }) => `Report \`${command}\` on ${node}: ${ms} ms, ${lines} lines`,
		),
		'Targets:',
		...targets,
	].join('\n');
}
