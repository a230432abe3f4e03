/** Chooses the sectors that `--lose-disk` loses. */
import { encodeMeshBitfield } from '../../../src/codec/chain/rle-plus.ts';
import { Bitfield } from '../../../src/domain/bitfield.ts';
import { Random } from '../../sim/common/random.ts';

/** Long enough for all three block types of RLE+: 1, 2 to 15, and 16 or more. */
const LONGEST_RUN = 24;
const SEEDS = 1_000;

/** True if release 0.2 wrote this set into messages with a trailing zero byte, which the miner actor refuses. */
export function hadTrailingZero(sectors: readonly number[]) {
	return encodeMeshBitfield(Bitfield.of(sectors)).at(-1) === 0;
}

/** Picks runs from every partition, about a tenth of a full one. At least one partition's pick had a trailing zero. */
export function scatteredRuns(partitions: readonly number[][]): number[][] {
	for (let seed = 0; seed < SEEDS; seed++) {
		const random = new Random(seed);
		const lost = partitions.map((sectors) => pickRuns(sectors, random));
		if (lost.some(hadTrailingZero)) return lost;
	}
	throw new Error('No choice of lost sectors has a trailing zero byte. Change --partition-sectors.');
}

function pickRuns(sectors: readonly number[], random: Random) {
	const longestRun = Math.min(LONGEST_RUN, Math.ceil(sectors.length / 6));
	const longestGap = Math.min(8 * LONGEST_RUN, Math.ceil(sectors.length / 3));
	const picked: number[] = [];
	for (let end = 0; end < sectors.length;) {
		const start = end + random.between(1, longestGap);
		end = start + random.between(1, longestRun);
		picked.push(...sectors.slice(start, end));
	}
	return picked;
}
