/** Runs one chaos test and builds its report. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { ClaimRow } from '../../../src/node/operations/control/api.ts';
import { Random } from '../../sim/random.ts';
import { type Judgement, judge } from './checker.ts';
import { FAULT_KINDS, type Fault, type FaultKind } from './faults.ts';
import { claimMs, duplicates, type Spread, takeoverMs } from './figures.ts';
import { Journal } from './journal.ts';
import { ChaosMesh, EIGHT } from './mesh.ts';
import { Nemesis } from './nemesis.ts';
import { prepare } from './prepare.ts';
import { type Takeover, takeoversOf } from './takeovers.ts';
import { Works } from './works.ts';

export interface ChaosOptions {
	readonly seed: number;
	/** How long new deadlines keep opening. */
	readonly minutes: number;
	readonly kinds: readonly FaultKind[];
	/** Mean time between two faults. */
	readonly gapMs: number;
	/** Median of the drawn proving times. */
	readonly proveMs: number;
	/** Keep logs and homes even if the run passes. */
	readonly keep: boolean;
}

type Counts = Readonly<Record<string, number>>;

export interface ChaosReport {
	readonly seeds: 1;
	readonly kind: 'chaos';
	readonly nodes: number;
	/** Wall-clock seconds. The name matches the simulator's report. */
	readonly virtualSeconds: number;
	readonly items: number;
	readonly missed: number;
	readonly excused: number;
	readonly excusedBy: Counts;
	readonly violations: number;
	readonly faults: Counts;
	readonly duplicateGpuPermille: number;
	readonly duplicateStartsPer1000: number;
	readonly paidTwice: number;
	readonly claimMs: Spread;
	readonly takeoverResetMs: Spread;
	readonly takeoverSilentMs: Spread;
	readonly messagesPerNodeSecond: number;
	readonly bytesPerNodeSecond: number;
	readonly seedsPerHour: number;
	readonly seed: number;
	readonly injected: Counts;
	readonly survived: Counts;
	readonly notInjected: Readonly<Record<string, string>>;
	/** Lost leases that are excluded from the takeover latency, by cause and outcome. */
	readonly takeoverApart: Counts;
	/** Human-readable failures. */
	readonly problems: readonly string[];
}

/** Without faults, this load keeps a small machine about one-third busy. */
const MINERS = 4;
const PARTITIONS = 6;
const EPOCH_MS = 1_000;
const STRAGGLER_PERMILLE = 20;
/** No faults are injected in the last epochs of the run. */
const CALM_EPOCHS = 45;
/** Baseline latency of every link, as within one region. */
const LINK = { delayMs: 2, jitterMs: 20 };
/** For the oracle: the slowest proof takes 1.5 x 3 times the median, and may follow a takeover. */
const LONGEST_PROOF = 4.5;
const BEFORE_PROOF_MS = 20_000;

export async function runChaos(options: ChaosOptions, log: (line: string) => void): Promise<ChaosReport> {
	const shape = { miners: MINERS, deadlines: options.minutes, partitions: PARTITIONS, epochMs: EPOCH_MS };
	const prepared = await prepare(shape, log);
	const { plan } = prepared;
	const mesh = await ChaosMesh.createMesh({
		...{ prepared, shape: EIGHT, seed: options.seed, proveMs: options.proveMs },
		...{ stragglerPermille: STRAGGLER_PERMILLE, smallDisks: options.kinds.includes('disk-full') },
	});
	log(`files of this run: ${mesh.folder}`);
	const { chain } = mesh.cluster;
	const observer = await mesh.observe();
	slowLinks(mesh);
	const nemesis = new Nemesis(mesh, new Journal(mesh), new Random(options.seed), {
		kinds: options.kinds.filter((kind) => kind !== 'disk-full' || mesh.diskRefusal === undefined),
		gapMs: options.gapMs,
	});
	let judgement: Judgement | undefined;
	const works = new Works(() =>
		mesh.shape.flatMap(({ name, roles }) => (roles.includes('chain') ? [mesh.node(name)] : [])),
	);
	const over = new AbortController();
	let left: readonly number[] = [];
	const started = { ms: 0, bytes: 0, statements: 0 };
	const ended = { ms: 0, bytes: 0, statements: 0 };
	const note = (at: typeof started): void => {
		Object.assign(at, { ms: Date.now(), bytes: mesh.proxy.bytes, statements: observer.statements });
	};
	try {
		await mesh.start();
		log('all nodes are connected');
		note(started);
		await chain.call('Devnet.Resume');
		const breaking = nemesis.run();
		const watching = works.watch(over.signal);
		await chain.until(plan.endEpoch - CALM_EPOCHS);
		await nemesis.calm();
		await breaking;
		log('all faults are healed');
		await chain.until(plan.endEpoch + 2);
		note(ended);
		over.abort();
		await watching;
		await works.look();
		await observer.stop();
		await Promise.all(mesh.shape.map(({ name }) => mesh.node(name).stop()));
		judgement = await judge({
			...{ mesh, plan, faults: nemesis.faults, observer, rows: works.rows },
			needs: { proveMs: LONGEST_PROOF * options.proveMs, beforeMs: BEFORE_PROOF_MS },
			wallOf: (epoch) => started.ms + (epoch - plan.startEpoch) * EPOCH_MS,
		});
	} finally {
		over.abort();
		await writeRecords(mesh, nemesis.faults);
		left = await mesh.close();
	}
	const report = reportOf(options, mesh, nemesis.faults, judgement, left, works.rows, started, ended);
	if (options.keep || report.problems.length > 0) log(`logs and homes: ${mesh.folder}`);
	else await mesh.remove();
	return report;
}

function slowLinks({ proxy, shape }: ChaosMesh): void {
	for (const { name: a } of shape) for (const { name: b } of shape) if (a !== b) proxy.impair(a, b, LINK);
}

async function writeRecords(mesh: ChaosMesh, faults: readonly Fault[]): Promise<void> {
	const lines = (all: readonly unknown[]): string => all.map((one) => `${JSON.stringify(one)}\n`).join('');
	await writeFile(join(mesh.folder, 'events.jsonl'), lines(mesh.events));
	await writeFile(join(mesh.folder, 'faults.jsonl'), lines(faults));
}

interface Mark {
	readonly ms: number;
	readonly bytes: number;
	readonly statements: number;
}

function reportOf(
	options: ChaosOptions,
	mesh: ChaosMesh,
	faults: readonly Fault[],
	judgement: Judgement,
	left: readonly number[],
	rows: readonly ClaimRow[],
	started: Mark,
	ended: Mark,
): ChaosReport {
	const seconds = (ended.ms - started.ms) / 1_000;
	const perNodeSecond = (amount: number): number => Math.round((amount / mesh.shape.length / seconds) * 10) / 10;
	const takeovers = takeoversOf(mesh.events, faults, mesh.shape);
	const { gpuPermille, startsPer1000 } = duplicates(mesh.events, faults);
	const failures = faults.flatMap(({ kind, failure }) => (failure === undefined ? [] : [`${kind}: ${failure}`]));
	const violations = [...judgement.violations, ...failures, ...left.map((pid) => `process ${pid} leaked`)];
	const injected = countBy(faults.map(({ kind }) => kind));
	return {
		seeds: 1,
		kind: 'chaos',
		nodes: mesh.shape.length,
		virtualSeconds: Math.round(seconds),
		items: judgement.items,
		missed: judgement.missed.length,
		excused: Object.values(judgement.excusedBy).reduce((sum, count) => sum + count, 0),
		excusedBy: judgement.excusedBy,
		violations: violations.length,
		faults: injected,
		duplicateGpuPermille: gpuPermille,
		duplicateStartsPer1000: startsPer1000,
		paidTwice: judgement.paidTwice,
		claimMs: claimMs(mesh.events, rows),
		takeoverResetMs: takeoverMs(takeovers, 'reset'),
		takeoverSilentMs: takeoverMs(takeovers, 'silent'),
		messagesPerNodeSecond: perNodeSecond(ended.statements - started.statements),
		bytesPerNodeSecond: perNodeSecond(ended.bytes - started.bytes),
		seedsPerHour: Math.round((3_600 / seconds) * 10) / 10,
		seed: options.seed,
		injected,
		survived: countBy(faults.flatMap(({ kind, failure }) => (failure === undefined ? [kind] : []))),
		notInjected: notInjected(options, mesh, faults),
		takeoverApart: countBy(takeovers.flatMap(apart)),
		problems: [...judgement.missed.map((name) => `${name} was missed`), ...violations],
	};
}

/** Labels a lost lease that is excluded from the takeover latency. */
function apart({ cause, outcome, apart: why }: Takeover): readonly string[] {
	if (outcome === 'taken' && why === undefined) return [];
	return [`${cause}, ${why === undefined ? outcome : `${why}, ${outcome}`}`];
}

function notInjected(
	{ kinds }: ChaosOptions,
	{ diskRefusal }: ChaosMesh,
	faults: readonly Fault[],
): Readonly<Record<string, string>> {
	const missing = FAULT_KINDS.filter((kind) => !faults.some((fault) => fault.kind === kind));
	const why = (kind: FaultKind): string => {
		if (!kinds.includes(kind)) return 'not requested';
		if (kind === 'disk-full' && diskRefusal !== undefined) return diskRefusal;
		return 'never drawn, or no node could be spared';
	};
	const told = Object.fromEntries(missing.map((kind) => [kind, why(kind)]));
	return { ...told, reorder: 'TCP keeps the order within a link; over different links messages overtake each other' };
}

function countBy(names: readonly string[]): Counts {
	const counts: Record<string, number> = {};
	for (const name of names) counts[name] = (counts[name] ?? 0) + 1;
	return counts;
}
