/** The story commands that change the files of sectors. */
import { ARRIVING } from '../../src/codec/mesh/vanilla.ts';
import type { Bitfield } from '../../src/domain/bitfield.ts';
import type { World } from '../sim/core/world.ts';

type Change = 'lose' | 'copying' | 'corrupt' | 'unlist' | 'restore' | 'new';

const CODES: Partial<Record<Change, string>> = { copying: ARRIVING, corrupt: 'failed' };

export function changeSectors(world: World, change: Change, sectors: Bitfield): void {
	const { chain } = world;
	if (change === 'new') {
		chain.newSectors = chain.newSectors.union(sectors);
		return;
	}
	world.lost = change === 'restore' ? world.lost.subtract(sectors) : world.lost.union(sectors);
	for (const node of world.holders) {
		const { codes, held } = node.storage;
		for (const sector of sectors) codes.set(sector, CODES[change] ?? 'missing');
		if (change !== 'unlist' && change !== 'restore') continue;
		const listed = held.subtract(world.lost.intersect(sectors));
		node.give({ type: 'holdings', miner: chain.miners[0].miner, sectors: listed });
	}
}
