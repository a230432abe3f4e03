/**
 * Faulty sectors of later deadlines. Their fault cutoffs fall ten epochs before the simulated deadlines close, as on
 * mainnet, so their declarations compete with the proofs for nonces. Checking them always succeeds once they are repaired.
 */
import { recoveryItem } from '../../src/codec/recovery.ts';
import type { EffectOf } from '../../src/core/api.ts';
import { Bitfield } from '../../src/domain/bitfield.ts';
import { nextBatch, unionOf } from '../../src/node/proving/chain/recovery-batch.ts';
import { cutoffOf, RECOVERY_AHEAD, type Receipt, type Slot, type Tipset } from './chain.ts';
import type { SimNode } from './node.ts';
import { couldDeclare } from './oracle.ts';
import type { Plan } from './plan.ts';
import { Random } from './random.ts';
import type { World } from './world.ts';

const BATCH = { maxPartitions: 1, maxSectors: 4 };
const CHECK_EPOCHS = 5;

function faultsOf({ seed }: Plan, slot: Slot) {
	const random = Random.of(seed, `recovery/${slot.index}`);
	return {
		work: recoveryItem(slot.miner, slot.deadline + RECOVERY_AHEAD, cutoffOf(slot)),
		faulty: Bitfield.ofBounds([0, random.between(1, 3 * BATCH.maxSectors)]),
		repairedAt: random.between(slot.challenge, slot.open + 15),
	};
}

/** The sectors of each successful declaration. */
function declared(receipts: Iterable<Receipt>, { sender, deadline }: Slot): readonly Bitfield[] {
	return [...receipts]
		.filter(({ exitCode, message }) => exitCode === 0 && message.signed.message.from === sender)
		.flatMap(({ message: { call } }) => (call?.kind === 'declare-recovered' ? call.declarations : []))
		.flatMap((declaration) => (declaration.deadline === deadline + RECOVERY_AHEAD ? [declaration.sectors] : []));
}

/** A head's state does not include its own messages. */
function recoveringAt(head: Tipset, slot: Slot): Bitfield {
	return unionOf(declared((head.parent ?? head).receipts.values(), slot));
}

/** Stands in for a submitter's periodic check of faulty sectors. */
export function offerRecoveries(node: SimNode, head: Tipset): void {
	const { plan, chain } = node.world;
	if (!plan.recoveries || (head.height + node.index) % CHECK_EPOCHS !== 0) return;
	for (const slot of chain.slots) {
		const { work, faulty, repairedAt } = faultsOf(plan, slot);
		const good = faulty.subtract(recoveringAt(head, slot));
		if (head.height >= repairedAt && head.height < work.close && good.size > 0)
			node.give({ type: 'recoverable', work, good, bad: Bitfield.empty });
	}
}

export function prepareRecovery(node: SimNode, { work, sectors }: EffectOf<'prepare-recovery'>, gasAt): void {
	const { fullNode, world } = node;
	if (fullNode.isDown) {
		node.give({ type: 'prepare-failed', work: work.id, code: 'chain-rpc', refused: false, detail: 'no answer' });
		return;
	}
	const { head } = fullNode;
	const slot = world.chain.slots.find((other) => other.miner === work.miner && cutoffOf(other) === work.close);
	const partition = { faulty: faultsOf(world.plan, slot).faulty, recovering: recoveringAt(head, slot) };
	const declarations = nextBatch(work.deadline, [partition], sectors, BATCH);
	node.give({
		type: 'recovery-prepared',
		work: work.id,
		epoch: head.height,
		settled: partition.recovering,
		batch: declarations.length === 0 ? null : { declarations, gas: gasAt(head) },
		actorNonce: (head.parent ?? head).nonces.get(slot.sender) ?? 0,
		nextNonce: fullNode.nextNonce(slot.sender),
	});
}

/** No sector is declared twice, and all are declared unless the faults left no submitter enough time. */
export function judgeRecoveries({ plan, chain }: World) {
	const counts = { declared: 0, excused: 0 };
	const violations: string[] = [];
	for (const slot of plan.recoveries ? chain.slots : []) {
		const { work, faulty, repairedAt } = faultsOf(plan, slot);
		const messages = declared(chain.landed, slot);
		const all = unionOf(messages);
		const name = `recovery of miner ${work.miner} deadline ${work.deadline}`;
		if (messages.reduce((sum, { size }) => sum + size, 0) > all.size) violations.push(`${name} is paid for twice`);
		if (all.equals(faulty)) counts.declared++;
		else if (couldDeclare(plan, repairedAt, work.close)) violations.push(`${name} is not declared`);
		else counts.excused++;
	}
	return { counts, violations };
}
