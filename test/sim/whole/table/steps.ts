/** The steps of the guides that the operator can have done when something fails. */
import type { CallerKind, Mode } from '../layout.ts';
import { run } from '../steps/operator-steps.ts';
import type { World } from '../world.ts';

export interface Step {
	readonly programs: readonly CallerKind[];
	/** The mode in which the nodes start. Watch mode has an adapter, and active mode has the old WindowPoSt off. */
	readonly mode: Mode;
	/** The mesh sends from the opening, so it normally lands before the miner software. */
	readonly sendsFirst?: boolean;
	/** No program would prove if the mesh did not. */
	readonly hasNoFallback?: boolean;
	/** Changes the `[[miner_software]]` entry in a config. */
	readonly editConfig?: (config) => unknown;
	/** What the operator does once the nodes run. It needs `epochs` more before the challenge. */
	readonly take?: (world: World) => Promise<unknown>;
	readonly epochs?: number;
}

const ALL = ['lotus', 'curio', 'damocles'] as const;
/** The keys from which the mesh learns that a program's WindowPoSt is off. */
const EVIDENCE_KEYS = { lotus: 'repo', curio: 'api', damocles: 'config_file' };

const setMode = (mode: Mode, beforeCloseEpochs?: number) => async (world: World) => {
	for (const { id } of world.layout.miners) await world.setMode(id, mode, beforeCloseEpochs);
};

/** The miner software dies, the operator types the rescue, and the software returns. The way back is not typed. */
async function rescue(world: World): Promise<void> {
	const main = world.machine('main');
	const everyMode = async (test): Promise<boolean> => (await main.get('/modes')).miners.every(test);
	await setMode('shadow')(world);
	for (const program of world.callers) program.kill();
	await world.until('a rescue is offered', () => everyMode(({ needsRescue }) => needsRescue));
	await run(main, 'mode all active');
	await world.until('the rescue is recorded', () => everyMode(({ rescuedFrom }) => rescuedFrom), 1);
	for (const program of world.callers) await program.start();
}

export const STEPS: Readonly<Record<string, Step>> = {
	attached: { programs: ['lotus'], mode: 'watch' },
	rescued: { programs: ALL, mode: 'standby', sendsFirst: true, take: rescue, epochs: 6 },
	'change-over-no-entry': {
		programs: ALL,
		mode: 'standby',
		sendsFirst: true,
		editConfig: (config) => delete config.miner_software,
		take: setMode('active'),
	},
	'taken-over-no-evidence': {
		programs: ALL,
		mode: 'active',
		hasNoFallback: true,
		editConfig: (config) => config.miner_software?.map((entry) => delete entry[EVIDENCE_KEYS[entry.program]]),
	},
	'taken-over': { programs: ALL, mode: 'active', hasNoFallback: true },
	'change-over': { programs: ALL, mode: 'standby', sendsFirst: true, take: setMode('active') },
	'sending-first': { programs: ALL, mode: 'standby', sendsFirst: true, take: setMode('standby', 59) },
	standby: { programs: ALL, mode: 'standby' },
	'attached-no-fallback': { programs: ['curio', 'damocles', 'ext-prover'], mode: 'watch', hasNoFallback: true },
};
