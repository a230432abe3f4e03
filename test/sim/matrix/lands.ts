/** Asks the simulator whether the next deadline lands in a damaged mesh. */
import { Bitfield } from '../../../src/domain/bitfield.ts';
import { skipsOf } from '../chain.ts';
import type { SimNode } from '../node.ts';
import { closeEpoch, type Plan, sectorsOf } from '../plan.ts';
import { World } from '../world.ts';
import type { Damage, Fault } from './faults.ts';
import { MINERS, OBSERVER } from './meshes.ts';

/** A run costs by its length, so epochs are short and a standby mesh steps in early. */
const EPOCH_MS = 500;
const STANDBY_EPOCHS = 55;
/** After every machine has started, and before the first challenge. */
const FAULT_MS = 2_500;
const SHAPE = { firstChallenge: 6, miners: MINERS.length, minerStep: 0, deadlines: 1, partitions: 1, sectors: 6 };

const runs = new Map<string, readonly boolean[]>();

/**
 * The miner's partition lands without skips. In a shadow mesh it is enough that the mesh has the proof, and in an attached
 * one that the caller gets it.
 */
export function lands(damage: Damage, miner: number): boolean {
	const { mode, caller, members } = damage.mesh;
	const effects = [...new Set(damage.faults.map((fault) => JSON.stringify(effectOf(damage, fault))))].sort();
	const key = JSON.stringify([mode, caller === 'curio', members, effects]);
	if (!runs.has(key)) runs.set(key, simulate(damage, effects.map(JSON.parse)));
	return runs.get(key)[MINERS.indexOf(miner)];
}

/** The fault as the simulator has it. Faults with the same effect share their runs. */
function effectOf({ mesh }: Damage, { kind, node, peer, miner }: Fault) {
	// Such a prover takes work and delivers nothing that can be used.
	const spoiled = mesh.provers.includes(node) ? 'wrong-proof' : 'verifier';
	const same = { member: 'crash', token: 'outage', stall: 'stale', reader: 'storage-offline', slot: 'slot-loss' };
	return { kind: { ...same, params: spoiled, spool: spoiled }[kind] ?? kind, node, peer, miner };
}

function simulate(damage: Damage, effects): readonly boolean[] {
	const world = new World(planOf(damage, effects));
	const { chain, callers, plan } = world;
	for (const { kind, node, miner } of effects) {
		if (kind === 'sender') chain.broke.add(chain.miners[MINERS.indexOf(miner)].sender);
		if (kind === 'wallet') intercept(world.named(node), 'signed', signFailed);
		if (kind === 'verifier')
			intercept(world.named(node), 'verified', (event) => ({ ...event, verdict: 'unavailable' }));
	}
	callers.hasAdapter = (node, miner) =>
		damage.entrances(MINERS[world.minerIndex(miner)]).includes(plan.machines[node.index].name);
	const hasLanded = (slot): boolean => {
		const [item] = world.itemsOf(slot);
		if (damage.mesh.caller !== undefined) return callers.whole.has(item?.id);
		if (damage.mesh.mode !== 'shadow')
			return chain.landed.some(
				({ message, exitCode }) => exitCode === 0 && chain.slotOf(message) === slot && skipsOf(message).size === 0,
			);
		const results = world.nodes.flatMap((node) => (node.up ? node.reader().storedResults() : []));
		return results.some((stored) => stored.item.id === item?.id && stored.result.skipped.size === 0);
	};
	world.begin();
	for (let ms = 0; ms < plan.endMs && !chain.slots.every(hasLanded); ms += EPOCH_MS) while (world.heap.run(ms));
	return chain.slots.map(hasLanded);
}

function planOf(damage: Damage, effects): Plan {
	const { mode, caller, members, stores } = damage.mesh;
	const place = (node) => members.findIndex(({ name }) => name === node);
	const endMs = closeEpoch(SHAPE, 0, 0) * EPOCH_MS;
	const span = { at: FAULT_MS, until: 2 * endMs };
	const faults = effects.flatMap(({ kind, node, peer }) => {
		if (['sender', 'wallet', 'verifier', 'path', 'adapter'].includes(kind)) return [];
		if (kind !== 'link') return { kind, node: place(node), ...span };
		const [a, b] = [[place(node)], [place(peer)]];
		return [
			{ kind: 'cut', from: a, to: b, ...span },
			{ kind: 'cut', from: b, to: a, ...span },
		];
	});
	const heldBy = (node) =>
		MINERS.flatMap((miner, index) =>
			stores.includes(node) && !damage.hits('path', node, miner) ? sectorsOf(SHAPE, index, 0, 0) : [],
		);
	// The caller makes the worst choice.
	const entrance = stores.find((node) => damage.has(node, 'verifier')) ?? (caller ? stores[0] : OBSERVER);
	const attached = {
		mode: mode === 'standby' ? { mode, beforeCloseEpochs: STANDBY_EPOCHS } : { mode },
		node: place(entrance),
		supplied: caller === 'curio',
		regroups: true,
		lost: [],
	};
	return {
		...SHAPE,
		seed: 1,
		epochMs: EPOCH_MS,
		endMs,
		calmMs: 2 * endMs,
		proveMs: 1_500,
		delayMs: 150,
		machines: members.map((member) => ({ ...member, slots: member.roles.includes('prover') ? 1 : 0 })),
		holdings: members.map(({ name }) => Bitfield.of(heldBy(name))),
		attached: MINERS.map(() => attached),
		faults,
	};
}

function signFailed({ submission: { work, signed } }) {
	return { type: 'sign-failed', work, nonce: signed.message.nonce, code: 'chain-rpc' };
}

/** Replaces the answers of one type that the machine gives its core. */
function intercept(node: SimNode, type: string, replace): void {
	const answer = node.answer.bind(node);
	node.answer = (ms, event) => answer(ms, event.type === type ? replace(event) : event);
}
