/** The output of `bench prove`: the time per partition, by slot and phase. */

import { circuitName } from '../../domain/proofs/parameters.ts';
import type { SelfTestResult } from '../../io/native/worker/self-test.ts';
import type {
	BenchResult,
	BenchStep,
	CardCheck,
	CardResult,
	EngineResult,
	Spread,
	StockResult,
} from '../../node/entry/bench.ts';
import { countOf, duration } from '../../text/format.ts';
import { type Column, numberColumn, renderTable, textColumn } from './table.ts';

interface Row extends Spread {
	readonly what: string;
	/** Fraction of the median total time. */
	readonly share: number;
}

const PERCENT = 100;

const columns: readonly Column<Row>[] = [
	textColumn('Phase', ({ what }) => what),
	numberColumn('p50', ({ p50Ms }) => duration(p50Ms)),
	numberColumn('p95', ({ p95Ms }) => duration(p95Ms)),
	numberColumn('Share', ({ share }) => `${Math.round(share * PERCENT)} %`),
];

/** `on` is `cpu` or the slot's device. */
export interface DeviceSelfTest extends SelfTestResult {
	readonly on: string;
}

export function renderSelfTest({ on, proofType, stockMs, ownMs, sppark }: DeviceSelfTest): string {
	const times = `${duration(ownMs)} (rust-fil-proofs: ${duration(stockMs)})`;
	return `${circuitName(proofType)} on ${on}: the built-in prover passed the self-test. Its first proof took ${times}.${spparkVerdict(sppark)}`;
}

export function cardCheckTitle({ slot, proof, kernels }: Omit<CardCheck, 'ms' | 'error'>): string {
	return `${proof} in ${slot}${kernels === null ? '' : ` with ${kernels}'s kernels`}`;
}

export function renderCardCheck(check: CardCheck): string {
	const result = check.error === null ? `a valid proof in ${duration(check.ms)}` : `FAILED: ${check.error}`;
	return `${cardCheckTitle(check)}: ${result}`;
}

function spparkVerdict(sppark: SelfTestResult['sppark']): string {
	if (sppark === undefined) return '';
	if ('error' in sppark) return `\nsppark's kernels failed: ${sppark.error}`;
	return `\nsppark's kernels passed in ${duration(sppark.ms)}.`;
}

function engineTable(engines: readonly EngineResult[]): string {
	const stockMs = engines.find(({ engine }) => engine === 'stock')?.whole?.p50Ms;
	const ratio = ({ whole }: EngineResult): string => (whole && stockMs ? (whole.p50Ms / stockMs).toFixed(2) : '-');
	const table = renderTable<EngineResult>(
		[
			textColumn('Engine', ({ engine }) => engine),
			textColumn('Kernels', ({ kernels }) => kernels ?? 'CPU'),
			numberColumn('p50', ({ whole }) => (whole ? duration(whole.p50Ms) : 'failed')),
			numberColumn('Ratio to stock', ratio),
			textColumn('In use', ({ selected }) => (selected ? 'yes' : 'no')),
		],
		engines,
	);
	return [
		table,
		...engines.flatMap(({ kernels, error }) => (error === null ? [] : `${kernels} failed: ${error}`)),
	].join('\n');
}

export function renderBench(result: BenchResult): string {
	const { slot, proof, sectors, engine, repetitions, firstMs, whole, phases, partitionsPerHour } = result;
	const { card, stock, engines } = result;
	const row = (what: string, spread: Spread): Row => ({ what, ...spread, share: spread.p50Ms / whole.p50Ms });
	const rows = [...Object.entries(phases).map(([name, spread]) => row(name, spread)), row('whole proof', whole)];
	return [
		`${proof} in ${slot} on ${madeBy(engine, result.device)}: a partition of ${countOf(sectors, 'sector')}, ${repetitions} proofs, all verified`,
		renderTable(columns, rows),
		`The first proof took ${duration(firstMs)}. Throughput: ${countOf(partitionsPerHour, 'partition')} per hour.`,
		...hostUse(result),
		...(card === null ? [] : [cardUse(card)]),
		...(stock === null ? [] : [stockComparison(stock)]),
		...(engines.length > 1 ? ['', engineTable(engines)] : []),
	].join('\n');
}

export function renderBenchStep({ slot, proof, repetition, repetitions, stock, kernels, phase }: BenchStep): string {
	const which = repetition === 0 ? 'warming up' : `proof ${repetition} of ${repetitions}`;
	const other = stock ? 'rust-fil-proofs' : kernels;
	return `${proof} in ${slot}${other === undefined ? '' : ` with ${other}`}, ${which}: ${phase ?? 'verifying'}`;
}

function madeBy(engine: BenchResult['engine'], device: string): string {
	if (engine === null) return device;
	return `${device} with ${engine === 'own' ? 'the built-in prover' : 'rust-fil-proofs'}`;
}

function hostUse({ cpuMs, peakRssMb }: BenchResult): readonly string[] {
	const figures = [
		...(cpuMs === null ? [] : [`${duration(cpuMs)} of CPU time per proof.`]),
		...(peakRssMb === null ? [] : [`Peak memory ${peakRssMb} MiB, mapped parameters included.`]),
	];
	return figures.length === 0 ? [] : [`Host: ${figures.join(' ')}`];
}

function cardUse({ busyMs, busyShare, peakMb, vectors }: CardResult): string {
	const busy = `busy for ${duration(busyMs)} per proof, ${Math.round(busyShare * PERCENT)} % of the time.`;
	const memory = peakMb === null ? '' : ` Peak memory ${peakMb} MiB.`;
	const place = vectors === 0 ? 'The vectors were on the host.' : `${vectors} vectors stayed on the card.`;
	return `Card: ${busy}${memory} ${place}`;
}

function stockComparison({ whole, phases, ratio }: StockResult): string {
	const each = Object.entries(phases).map(([name, { p50Ms }]) => `${name} ${duration(p50Ms)}`);
	return `rust-fil-proofs takes ${duration(whole.p50Ms)} (${each.join(', ')}). The built-in prover takes ${ratio} x that time.`;
}
