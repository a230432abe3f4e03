/**
 * Faulty sectors of later deadlines. Their fault cutoffs fall ten epochs before the simulated deadlines close, as on
 * mainnet, so their declarations compete with the proofs for nonces. Checking them always succeeds once they are repaired.
 * Only a run with fees lasts until they are due.
 *
 * `--recoveries` adds faulty sectors whose declarations compete with the proofs. None may be declared twice or outside
 * active mode. In active mode, all must be declared if a submitter had 30 healthy epochs.
 */
import { recoveryItem } from '../../../src/codec/mesh/recovery.ts';
import type { EffectOf } from '../../../src/core/api.ts';
import { Bitfield, unionOf } from '../../../src/domain/bitfield.ts';
import { nextBatch, recoveringProofGas } from '../../../src/node/proving/chain/recovery-batch.ts';
import { Random } from '../common/random.ts';
import { cutoffOf, type SimChain, type Slot } from './chain.ts';
import { isRecoveryCheap } from './fee-oracle.ts';
import { RECOVERY_AHEAD } from './fee-plan.ts';
import { estimateGas, listSectors } from './gas.ts';
import type { SimNode } from './node.ts';
import { couldDeclare } from './oracle.ts';
import type { Tipset } from './tipset.ts';
import type { World } from './world.ts';

const BATCH = { maxPartitions: 1, maxSectors: 4 };
/** Few faults are split into several messages. That would take too long for many. */
const FEW_FAULTS = 24;
const LARGE_BATCH = { maxPartitions: 2, maxSectors: 25_000 };
const CHECK_EPOCHS = 5;

function faultsOf({ plan: { seed, fees }, chain }: World, slot: Slot) {
	const random = Random.of(seed, `recovery/${slot.index}`);
	const drawn = Bitfield.ofBounds([0, random.between(1, 3 * BATCH.maxSectors)]);
	const later = chain.slots.find(
		({ miner, deadline }) => miner === slot.miner && deadline === slot.deadline + RECOVERY_AHEAD,
	);
	const partitions = fees === undefined ? [drawn] : (later?.partitions ?? []);
	return {
		work: recoveryItem(slot.miner, slot.deadline + RECOVERY_AHEAD, cutoffOf(slot)),
		partitions,
		faulty: unionOf(partitions).intersect(fees?.faulty ?? drawn),
		repairedAt: random.between(slot.challenge, slot.open + 15),
	};
}

/** A head's state does not include its own messages. */
function recoveringAt(chain: SimChain, head: Tipset, { miner, deadline }: Slot): Bitfield {
	return unionOf(chain.declared(head.parent ?? head, miner, deadline + RECOVERY_AHEAD));
}

/** Stands in for a submitter's periodic check of faulty sectors. */
export function offerRecoveries(node: SimNode, head: Tipset): void {
	const { plan, chain } = node.world;
	if (!plan.recoveries || (head.height + node.index) % CHECK_EPOCHS !== 0) return;
	for (const slot of chain.slots) {
		const { work, faulty, repairedAt } = faultsOf(node.world, slot);
		const good = faulty.subtract(recoveringAt(chain, head, slot));
		if (head.height >= repairedAt && head.height < work.close && good.size > 0)
			node.give({ type: 'recoverable', work, good, bad: Bitfield.empty });
	}
}

export function prepareRecovery(node: SimNode, { work, sectors }: EffectOf<'prepare-recovery'>, sender: string): void {
	const { fullNode, world } = node;
	if (fullNode.isDown) {
		node.give({ type: 'prepare-failed', work: work.id, code: 'chain-rpc', refused: false, detail: 'no answer' });
		return;
	}
	const { head } = fullNode;
	const slot = world.chain.slots.find((other) => other.miner === work.miner && cutoffOf(other) === work.close);
	const { partitions, faulty } = faultsOf(world, slot);
	const recovering = recoveringAt(world.chain, head, slot);
	// The runner leaves out what a previous sender has declared in the mpool.
	const pending = fullNode.pool.of(slot.sender).filter(() => sender !== slot.sender);
	const taken = pending.flatMap(({ call }) => (call?.kind === 'declare-recovered' ? call.declarations : []));
	const wanted = sectors.subtract(unionOf(taken.map((declaration) => declaration.sectors)));
	const states = partitions.map((all) => ({ faulty: faulty.intersect(all), recovering }));
	const declarations = nextBatch(work.deadline, states, wanted, faulty.size > FEW_FAULTS ? LARGE_BATCH : BATCH);
	const proofGas = declarations.map(({ partition, sectors: declared }) => {
		const live = partitions[partition];
		const state = { all: live, live, faulty: faulty.intersect(live), recovering: recovering.intersect(live) };
		return recoveringProofGas(state, declared, listSectors(world.plan, state.recovering.union(declared)));
	});
	const gas = estimateGas(node, sender, { kind: 'declare-recovered', declarations });
	node.give({
		type: 'recovery-prepared',
		work: work.id,
		epoch: head.height,
		settled: recovering,
		batch: declarations.length === 0 ? null : { declarations, proofGas, gas },
		actorNonce: (head.parent ?? head).nonces.get(sender) ?? 0,
		nextNonce: fullNode.nextNonce(sender),
	});
}

/**
 * No sector is declared twice or outside active mode. The others are declared unless the faults left no submitter enough
 * time or money.
 */
export function judgeRecoveries(world: World) {
	const { plan, chain } = world;
	const counts = { declared: 0, excused: 0 };
	const violations: string[] = [];
	for (const slot of plan.recoveries ? chain.slots : []) {
		const { work, faulty, repairedAt } = faultsOf(world, slot);
		if (faulty.size === 0) continue;
		const messages = chain.declared(chain.tip, work.miner, work.deadline);
		const all = unionOf(messages);
		const name = `recovery of miner ${work.miner} deadline ${work.deadline}`;
		if (messages.reduce((sum, { size }) => sum + size, 0) > all.size) violations.push(`${name} is paid for twice`);
		if ((world.modes.get(slot.miner)?.mode ?? 'active') !== 'active') {
			if (all.size > 0) violations.push(`${name} is declared outside active mode`);
		} else if (all.equals(faulty)) counts.declared++;
		else if (couldDeclare(plan, repairedAt, work.close) && isRecoveryCheap(world, slot.challenge, work.close))
			violations.push(`${name} is not declared`);
		else counts.excused++;
	}
	return { counts, violations };
}
