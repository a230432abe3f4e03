/** The gas that the v18 miner actor used, with the partition of each measurement. docs/development/benchmarks.md has the method. */
import { readFileSync } from 'node:fs';
import { Bitfield } from '../../src/domain/bitfield.ts';

const [, ...lines] = readFileSync(new URL('../vectors/gas-full-partition.csv', import.meta.url), 'utf8')
	.trim()
	.split('\n');

export const GAS_TABLE = lines.map((line) => {
	const [size, stride, expiryDays, count, ...millions] = line.split(',').map(Number);
	const [plain, skip, declare, verified, fallback] = millions.map((gas) => gas * 1e6);
	const spread = (length: number): Bitfield =>
		Bitfield.of(Array.from({ length }, (_, i) => Math.floor((i * size) / length) * stride));
	return {
		name: `${count} of ${size} sectors, stride ${stride}, ${expiryDays} expiry days`,
		stride,
		expiryDays,
		sectors: spread(size),
		/** Spread evenly over the partition, and so over its expiry days. */
		faulty: spread(count),
		dayOf: (sector: number): number => Math.floor(((sector / stride) * expiryDays) / size),
		used: { plain, skip, declare, verified, fallback },
	};
});
