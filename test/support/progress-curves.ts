/**
 * How the real worker's permille follows time in the phase `prove`. Each curve in test/vectors/progress-curves.json lists
 * pairs of a share of that time and the permille reported by then. Tests and the table play every curve of that file.
 *
 * `cpu-0.17` has the shares that the FFTs and the query h took in the benchmarks of that release. `cpu` was recorded
 * in CPU time from a proof of 78 sectors of 32 GiB with the IFMA arithmetic. `gpu-host` is the `curve` that
 * `npm run bench -- gpu-host` prints for a full partition, on two cores and with a stand-in for the card.
 * native/post-prover/tests/progress.rs fails if the prover's reports change, and so asks for new recordings.
 */
import { readFileSync } from 'node:fs';

export type Curve = readonly (readonly [share: number, permille: number])[];

export const RECORDED_CURVES: Readonly<Record<string, Curve>> = JSON.parse(
	readFileSync(new URL('../vectors/progress-curves.json', import.meta.url), 'utf8'),
);

export const EVEN_CURVE: Curve = [
	[0, 0],
	[1, 1000],
];

export function permilleAt(curve: Curve, share: number): number {
	const index = curve.findIndex(([time]) => time > share);
	if (index <= 0) return index === 0 ? 0 : curve.at(-1)[1];
	const [[fromShare, from], [toShare, to]] = [curve[index - 1], curve[index]];
	return Math.round(from + ((to - from) * (share - fromShare)) / (toShare - fromShare));
}
