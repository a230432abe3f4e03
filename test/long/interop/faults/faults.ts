/** The faults. Each makes the caller ask for a proof at the moment that hurts most. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Layout } from './rig.ts';
import type { Trial } from './trial.ts';

export interface Fault {
	readonly layout: Layout;
	apply(trial: Trial): Promise<void>;
}

const ONE_NODE = { members: { gateway: { adapter: true, slots: 1, storage: 'paths' } } };
const OWN_STORAGE_NODE = { members: { gateway: { adapter: true, slots: 1 }, storage: { storage: 'paths' } } };
const OWN_PROVER_NODE = { members: { gateway: { adapter: true, storage: 'paths' }, prover: { slots: 1 } } };

/** Nodes are stopped and restarted as the shipped systemd unit does it. */
const UNIT = readFileSync(join(import.meta.dirname, '../../../../bootstrap/poster-node.service'), 'utf8');
const unitMs = (key: string) => 1000 * Number(new RegExp(`^${key}=(\\d+)$`, 'm').exec(UNIT)[1]);

/** Lotus has just failed its second check, and Damocles has timed the job out. */
const FREEZE_MS = 25_500;
const BETWEEN_RESTARTS_MS = 65_000;
/** The time that the open proofs still need when a node gets SIGTERM. */
const PROOF_REST_MS = 40_000;
const STORAGE_OUTAGE_MS = 90_000;
const PROVER_OUTAGE_MS = 180_000;
/** Longer than a block can wait. */
const SLOW_BLOCK_MS = 38_000;

/** Resolves when a prover is working for the caller. Its proof is withheld. */
async function midProof(trial: Trial): Promise<void> {
	await trial.rig.holdProofs();
	await trial.until('a prover works on the request', () => {
		trial.request();
		return trial.rig.isProving();
	});
}

function signal(trial: Trial, name: string, which: NodeJS.Signals): void {
	trial.note(`${which} to ${name}`);
	trial.rig.nodes[name].process.kill(which);
}

async function kill(trial: Trial, name: string): Promise<void> {
	trial.note(`SIGKILL to ${name}`);
	await trial.rig.nodes[name].kill();
}

async function startAfter(trial: Trial, name: string, ms: number): Promise<void> {
	await trial.sleep(ms);
	await trial.rig.start(name);
	trial.note(`${name} is back`);
}

async function crash(trial: Trial): Promise<void> {
	await kill(trial, 'gateway');
	await startAfter(trial, 'gateway', unitMs('RestartSec'));
}

async function terminate(trial: Trial): Promise<void> {
	const { gateway, releaseProofs, holdProofs } = trial.rig;
	gateway.closing();
	signal(trial, 'gateway', 'SIGTERM');
	using _finish = setTimeout(() => void releaseProofs(), PROOF_REST_MS);
	using _giveUp = setTimeout(() => signal(trial, 'gateway', 'SIGKILL'), unitMs('TimeoutStopSec'));
	await gateway.process.exited;
	trial.note('gateway has exited');
	await holdProofs();
}

/** If the first stop lets the caller finish its deadline, the second one meets the next deadline. */
function twice(stop: (trial: Trial) => Promise<void>): Fault {
	const apply = async (trial: Trial) => {
		await midProof(trial);
		const secondMs = performance.now() + BETWEEN_RESTARTS_MS;
		await stop(trial);
		await trial.sleep(Math.max(0, secondMs - performance.now()));
		await midProof(trial);
		await stop(trial);
		await trial.rig.releaseProofs();
	};
	return { layout: ONE_NODE, apply };
}

/** The storage node dies while a prover waits for its vanilla proofs. */
async function killStorage(trial: Trial): Promise<void> {
	signal(trial, 'storage', 'SIGSTOP');
	trial.request();
	await trial.until('the request is claimed', async () => !trial.isOpen || (await trial.rig.isClaimed()));
	await kill(trial, 'storage');
}

async function unmount(trial: Trial): Promise<void> {
	trial.note('the mount is empty');
	await trial.rig.unmount();
	trial.request();
}

export const WINDOW_FAULTS = {
	freeze: {
		layout: ONE_NODE,
		async apply(trial) {
			await midProof(trial);
			await trial.caller.checked?.();
			signal(trial, 'gateway', 'SIGSTOP');
			await trial.rig.releaseProofs();
			await trial.sleep(FREEZE_MS);
			signal(trial, 'gateway', 'SIGCONT');
		},
	},
	kill: {
		layout: ONE_NODE,
		async apply(trial) {
			await midProof(trial);
			await crash(trial);
			await trial.rig.releaseProofs();
		},
	},
	'two-restarts': twice(async (trial) => {
		await terminate(trial);
		await startAfter(trial, 'gateway', 0);
	}),
	'two-kills': twice(crash),
	'prover-outage': {
		layout: OWN_PROVER_NODE,
		async apply(trial) {
			await midProof(trial);
			await kill(trial, 'prover');
			await trial.rig.releaseProofs();
			if (await trial.isOpenAfter(PROVER_OUTAGE_MS)) await startAfter(trial, 'prover', 0);
		},
	},
	'dead-storage': { layout: OWN_STORAGE_NODE, apply: killStorage },
	'storage-outage': {
		layout: OWN_STORAGE_NODE,
		async apply(trial) {
			await killStorage(trial);
			await startAfter(trial, 'storage', STORAGE_OUTAGE_MS);
		},
	},
	'empty-mount': { layout: OWN_STORAGE_NODE, apply: unmount },
	'mount-outage': {
		layout: OWN_STORAGE_NODE,
		async apply(trial) {
			await unmount(trial);
			await trial.sleep(STORAGE_OUTAGE_MS);
			await trial.rig.mount();
			trial.note('the mount is back');
		},
	},
	// The proofs take so long that they fit into the deadline only once. So they end only after the fault is reported.
	'damaged-sector': {
		layout: { members: { gateway: { ...ONE_NODE.members.gateway, slots: 3 } }, damaged: [0] },
		async apply(trial) {
			await trial.rig.holdProofs();
			trial.request();
			while (trial.skipped.size === 0) await trial.sleep(250);
			await trial.rig.releaseProofs();
		},
	},
} satisfies Record<string, Fault>;

/** The miner wins a block just after the fault, before any periodic check can notice it. */
function beforeBlock(layout: Layout, strike: (trial: Trial) => unknown): Fault {
	const apply = async (trial: Trial) => {
		await strike(trial);
		trial.request();
	};
	return { layout: { winningMs: 0, ...layout }, apply };
}

export const WINNING_FAULTS = {
	freeze: beforeBlock(ONE_NODE, (trial) => signal(trial, 'gateway', 'SIGSTOP')),
	kill: beforeBlock(ONE_NODE, (trial) => kill(trial, 'gateway')),
	'dead-storage': beforeBlock(OWN_STORAGE_NODE, (trial) => kill(trial, 'storage')),
	'frozen-storage': beforeBlock(OWN_STORAGE_NODE, (trial) => signal(trial, 'storage', 'SIGSTOP')),
	'empty-mount': beforeBlock(OWN_STORAGE_NODE, unmount),
	'slow-prover': beforeBlock({ ...ONE_NODE, winningMs: SLOW_BLOCK_MS }, async (trial) => {
		await trial.until('the prover is warm', () => trial.rig.logged('WinningPoSt warm-up finished'));
		// A node that offers the prover registers it at its next poll.
		await trial.sleep(5_000);
	}),
} satisfies Record<string, Fault>;
