/**
 * One fault of two minutes must cost no sector, in a deadline with three partitions of six minutes. The nodes have
 * default settings. These tests do not judge notifications. They have the faults that test/sim/whole/table lacks.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Repair } from '../../../sim/whole/faults/fault.ts';
import { FAULTS } from '../../../sim/whole/faults/index.ts';
import { type Layout, type MachineLayout, type Mode, range } from '../../../sim/whole/layout.ts';
import { CHALLENGE, CLOSE, DUE } from '../../../sim/whole/plan.ts';
import { World } from '../../../sim/whole/world.ts';
import { LONG } from '../../../support/sweep.ts';

const MINER = 1000;
const EPOCH_MS = 30_000;
/** Three proofs take 36 of the deadline's 80 epochs, so there is time to repeat two. */
const PROOF_EPOCHS = 12;
/** A fault of two minutes that begins here lasts until just after the challenge. */
const FIRST_MOMENT = -3;
/** Lotus's own prover cannot make the deadline, so every needless hand-back shows as a loss. */
const LOTUS_EPOCHS = 90;

interface Setup {
	readonly mode: Mode;
	/** lotus-miner requests its proofs from the mesh. Without it, no other system sends a proof. */
	readonly isAttached: boolean;
}

const SETUPS = {
	active: { mode: 'active', isAttached: false },
	standby: { mode: 'standby', isAttached: false },
	attached: { mode: 'watch', isAttached: true },
	/** The manual's cover for the faults that close lotus-miner's connection. */
	'attached-standby': { mode: 'standby', isAttached: true },
} satisfies Record<string, Setup>;

interface ShortFault {
	readonly inject: (world: World) => Repair | Promise<Repair>;
	/** The prover has a machine of its own. */
	readonly isApart?: boolean;
}

function crashWorker(world: World): Repair {
	world.machine('main').hardware.crashes++;
	return () => undefined;
}

function known(kind: string, ...place: string[]): ShortFault['inject'] {
	return (world) => FAULTS[kind].inject(world, ...place);
}

const SHORT_FAULTS: Readonly<Record<string, ShortFault>> = {
	'worker-crash': { inject: crashWorker },
	'worker-away': { inject: known('prover-out-of-memory', 'main') },
	'verifier-away': { inject: known('verifier-out-of-memory', 'main') },
	'reader-away': { inject: known('reader-out-of-memory', 'main') },
	'node-killed': { inject: known('chain-killed', 'main') },
	'prover-frozen': { inject: known('prover-frozen', 'prover'), isApart: true },
	'link-lost': { inject: known('chain-prover-firewall', 'main', 'prover'), isApart: true },
};

interface Case {
	readonly setup: keyof typeof SETUPS;
	readonly fault: string;
	/** In epochs after the challenge. */
	readonly at: number;
}

/** The third proof runs from about epoch 25 to 37. */
const CASES: readonly Case[] = [
	{ setup: 'attached', fault: 'worker-crash', at: 35 },
	{ setup: 'attached', fault: 'verifier-away', at: 23 },
	{ setup: 'attached', fault: 'link-lost', at: 30 },
	{ setup: 'attached', fault: 'worker-away', at: 11 },
	{ setup: 'attached', fault: 'reader-away', at: FIRST_MOMENT },
	{ setup: 'attached-standby', fault: 'node-killed', at: 25 },
	{ setup: 'active', fault: 'node-killed', at: 35 },
	{ setup: 'standby', fault: 'prover-frozen', at: 22 },
];

function layoutOf({ setup, fault }: Case): Layout {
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

for (const one of CASES) {
	test(`${one.setup}: ${one.fault} at epoch ${one.at} of the deadline costs no sector`, LONG, async () => {
		using world = await World.create(layoutOf(one));
		const { chain } = world;
		for (const machine of world.machines) {
			machine.hardware.proveMs = PROOF_EPOCHS * EPOCH_MS;
			await machine.start();
		}
		await world.runTo(CHALLENGE + one.at);
		// The fault strikes after the nodes have acted on this head.
		await world.epochs(0.3);
		const repair = await SHORT_FAULTS[one.fault].inject(world);
		await world.time.run(120_000);
		await repair();
		await world.until('every partition lands', () => chain.hasLanded(MINER, DUE), CLOSE - chain.height);
		assert.deepEqual(chain.faults(MINER), []);
	});
}
