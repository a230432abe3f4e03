/** Builds the processes of a layout's caller. */
import { hostOf } from '../layout.ts';
import type { World } from '../world.ts';
import { Curio } from './curio.ts';
import { ExtProver, WorkerProver } from './damocles.ts';
import { LotusMiner } from './lotus.ts';
import type { Caller } from './program.ts';

/** A lotus-miner serves one miner. The others serve all. */
export function callersOf(world: World): readonly Caller[] {
	const miners = world.layout.miners.filter(({ isUnlisted }) => !isUnlisted);
	const host = hostOf(world.layout, 'miner-software');
	switch (world.layout.caller) {
		case 'lotus':
			return miners.map((miner) => new LotusMiner(world, host ?? `lotus-miner-${miner.id}.invalid`, [miner]));
		case 'curio':
			return [new Curio(world, host ?? 'curio.invalid', miners)];
		case 'damocles':
			return [new WorkerProver(world, host ?? 'damocles.invalid', miners)];
		case 'ext-prover':
			return [
				new ExtProver(
					world,
					world.machines.find(({ layout }) => layout.hasAdapter)?.host ?? host ?? 'damocles.invalid',
					miners,
				),
			];
		default:
			return [];
	}
}
