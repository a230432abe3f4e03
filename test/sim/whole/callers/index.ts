/** Builds the processes of a layout's caller. */
import type { World } from '../world.ts';
import type { Caller } from './caller.ts';
import { Curio } from './curio.ts';
import { ExtProver, WorkerProver } from './damocles.ts';
import { LotusMiner } from './lotus.ts';

/** A lotus-miner serves one miner. The others serve all. */
export function callersOf(world: World): readonly Caller[] {
	const miners = world.layout.miners.filter(({ isUnlisted }) => !isUnlisted);
	switch (world.layout.caller) {
		case 'lotus':
			return miners.map((miner) => new LotusMiner(world, `lotus-miner-${miner.id}.invalid`, [miner]));
		case 'curio':
			return [new Curio(world, 'curio.invalid', miners)];
		case 'damocles':
			return [new WorkerProver(world, 'damocles.invalid', miners)];
		case 'ext-prover':
			return [
				new ExtProver(
					world,
					world.machines.find(({ layout }) => layout.hasAdapter)?.host ?? 'damocles.invalid',
					miners,
				),
			];
		default:
			return [];
	}
}
