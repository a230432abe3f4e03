/** The setups, faults and moments of the sweep. A case is one of each. */
import { Random } from '../../common/random.ts';
import type { Repair } from '../faults/fault.ts';
import { FAULTS } from '../faults/index.ts';
import { type Layout, type MachineLayout, type Mode, range } from '../layout.ts';
import { CHALLENGE, DUE } from '../plan.ts';
import type { World } from '../world.ts';

export const MINER = 1000;
export const EPOCH_MS = 30_000;
/** Three proofs take 36 of the deadline's 80 epochs, so there is time to repeat two. */
export const PROOF_EPOCHS = 12;
export const CLOSE = 80;
/** A fault of two minutes that begins here lasts until just after the challenge. */
export const FIRST_MOMENT = -3;
/** Lotus's own prover cannot make the deadline, so every needless hand-back shows as a loss. */
const LOTUS_EPOCHS = 90;

interface Setup {
	readonly mode: Mode;
	/** lotus-miner requests its proofs from the mesh. Without it, no other system sends a proof. */
	readonly isAttached: boolean;
	/** The time between two moments of the sweep. */
	readonly stepEpochs: number;
}

export const SETUPS = {
	active: { mode: 'active', isAttached: false, stepEpochs: 4 },
	standby: { mode: 'standby', isAttached: false, stepEpochs: 5 },
	attached: { mode: 'watch', isAttached: true, stepEpochs: 3 },
	/** The manual's cover for the faults that close lotus-miner's connection. */
	'attached-standby': { mode: 'standby', isAttached: true, stepEpochs: 14 },
} satisfies Record<string, Setup>;

interface ShortFault {
	readonly inject: (world: World) => Repair | Promise<Repair>;
	/** The prover has a machine of its own. */
	readonly isApart?: boolean;
	readonly closesConnection?: boolean;
}

function crashWorker(world: World): Repair {
	world.machine('main').hardware.crashes++;
	return () => undefined;
}

function known(kind: string, ...place: string[]): ShortFault['inject'] {
	return (world) => FAULTS[kind].inject(world, ...place);
}

export const SHORT_FAULTS: Readonly<Record<string, ShortFault>> = {
	'worker-crash': { inject: crashWorker },
	'worker-away': { inject: known('prover-out-of-memory', 'main') },
	'verifier-away': { inject: known('verifier-out-of-memory', 'main') },
	'reader-away': { inject: known('reader-out-of-memory', 'main') },
	'full-node-killed': { inject: known('full-node-killed', 'lotus-1') },
	'node-killed': { inject: known('chain-killed', 'main'), closesConnection: true },
	'prover-killed': { inject: known('prover-killed', 'prover'), isApart: true },
	'prover-frozen': { inject: known('prover-frozen', 'prover'), isApart: true },
	'link-lost': { inject: known('chain-prover-firewall', 'main', 'prover'), isApart: true },
};

export interface Case {
	readonly setup: keyof typeof SETUPS;
	readonly fault: string;
	/** In epochs after the challenge. */
	readonly at: number;
	/** The time until the repair. */
	readonly seconds: number;
}

/** A closed connection can cost an attached miner its deadline, so those faults run with their cover instead. */
export function applies(setup: Case['setup'], fault: string): boolean {
	if (!SETUPS[setup].isAttached) return true;
	return (setup === 'attached-standby') === (SHORT_FAULTS[fault].closesConnection === true);
}

/** One case for each fault. The seed draws its setup, and a moment before the last proof ends. */
export function drawCases(seed: number, seconds: number): Case[] {
	const random = Random.of(seed, 'short-faults');
	return Object.keys(SHORT_FAULTS).map((fault) => ({
		setup: random.pick(Object.keys(SETUPS).filter((setup) => applies(setup, fault))),
		fault,
		at: random.between(FIRST_MOMENT, 3 * PROOF_EPOCHS),
		seconds,
	}));
}

export function layoutOf({ setup, fault }: Case): Layout {
	const { mode, isAttached } = SETUPS[setup];
	const { isApart } = SHORT_FAULTS[fault];
	const sectors = range(6);
	const main: MachineLayout = {
		name: 'main',
		roles: ['chain', 'storage', ...(mode === 'watch' ? [] : ['submitter']), ...(isApart ? [] : ['prover'])],
		disks: { '/mnt/sectors': { [MINER]: sectors } },
		hasAdapter: isAttached,
	};
	return {
		machines: isApart ? [main, { name: 'prover', roles: ['prover'] }] : [main],
		miners: [{ id: MINER, mode, partitionSectors: 2, deadlines: { [DUE]: sectors } }],
		...(isAttached && { caller: 'lotus' }),
		// The slot proves a sample before the first fault.
		startEpoch: CHALLENGE + FIRST_MOMENT - PROOF_EPOCHS - 3,
		epochMs: EPOCH_MS,
		proveMs: LOTUS_EPOCHS * EPOCH_MS,
	};
}
