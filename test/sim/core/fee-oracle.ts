/**
 * Checks the rules about fees:
 * - F1. No sector loses power if sending its partition plainly, within the limit and the balance, would have landed.
 * - F2. No message exceeds the fee limit.
 * - F3. No premium comes near the limit unless other messages compete, also when no full node relays.
 * - F4. A recovery is declared, and its sectors are proven, if the limit and the balance pay four times for the
 *   verified proof.
 * - F5. No recovery is declared while the limit does not pay for the verified proof.
 *
 * With fees, F1 replaces L4. The oracle reads only the plan and the chain, and asks whether a plain sender would have
 * kept the power. That imagined sender offers enough for the next block, and behaves as follows:
 * - It declares no recovery, but pays for skipping the sectors that the chain shows as recovering.
 * - It waits for a late file that arrives 22 epochs before the close and leaves time for another proof, unless a fault
 *   or a price threatens the other sectors.
 * - It splits a small balance equally among the due proofs, and never moves funds from one signed proof to another.
 * - It needs 7 epochs in which it can send and pay, and 2 more for each further submitter.
 *
 * If that sender would have missed too, the miss gets the excuse `fees`. The mesh may also hold a proof on purpose,
 * for late files or a lost disk. If a fault, a higher premium or a lower limit then blocks the last 12 epochs, the
 * miss is excused, because those come without warning. A rising base fee can be seen coming, and excuses nothing.
 *
 * real-gas.test.ts has fixed cases that random seeds rarely draw.
 */
import type { Effect } from '../../../src/core/api.ts';
import { Bitfield, unionOf } from '../../../src/domain/bitfield.ts';
import { EXIT_OUT_OF_GAS, nameOf, type Slot, skipsOf } from './chain.ts';
import { endOf, type Fault } from './faults.ts';
import { AMPLE_BALANCE, lateFilesOf } from './fee-plan.ts';
import { gasLimitFor, gasUsed, LEAST_PREMIUM, proofGas } from './gas.ts';
import { type Spans, spans } from './intervals.ts';
import type { SimNode } from './node.ts';
import { CLASS_OF, isPossible, submitEpochs } from './oracle.ts';
import { HELD_EPOCHS, LOOKBACK } from './plan.ts';
import { max, type Price } from './prices.ts';
import { SLOWEST_PERMILLE } from './prover.ts';
import type { World } from './world.ts';

/** A late file is in time if it is there this many epochs before the close, and its proof could be done too. */
const LATE_EPOCHS = { file: 22, proof: 14 };
/** So few lost sectors are not worth waiting for. */
const FEW = { sectors: 10, share: 0.01 };
/** A plain sender takes its premium from the full node's estimate, which looks back this far. */
const ESTIMATE_EPOCHS = 21;
/** A recovery is cheap if the limit and the balance pay this many times for its proof. */
const CHEAP_TIMES = 4n;
/** F3: a premium may take more than a quarter of the limit only if it is at most this many times the market's. */
const MARKET_TIMES = 8n;

/** F1 and F4, at the end of a run. `missed` has the partitions that were lost avoidably, and `skipped` the late files. */
export function judgeFees(world: World, slots: readonly Slot[]) {
	const { plan, chain } = world;
	const found = { missed: [] as string[], skipped: [] as string[], violations: [] as string[] };
	for (const slot of plan.fees === undefined ? [] : slots) {
		const proofs = chain.landed.filter(({ message, exitCode }) => exitCode === 0 && chain.slotOf(message) === slot);
		for (const [partition, sectors] of slot.partitions.entries()) {
			const name = nameOf(slot, partition);
			const proof = proofs.find(({ message }) => message.call.params.partition === partition);
			if (proof === undefined) {
				if (wouldLand(world, slot, sectors)) found.missed.push(name);
				continue;
			}
			const skipped = skipsOf(proof.message);
			const late = skipped.intersect(lateFilesOf(plan).sectors);
			if (late.size > 0 && wasWorthWaiting(world, slot)) found.skipped.push(`${late.size} late sectors of ${name}`);
			const isCalm = plan.faults.every(({ kind }) => CLASS_OF[kind] === 'fees');
			if (skipped.intersect(slot.recovering).size > 0 && isCalm && isRecoveryCheap(world, slot.challenge, slot.close))
				found.violations.push(`F4 ${name} skips recovered sectors although their proof was cheap`);
		}
	}
	return found;
}

/** True if a plain proof would have landed, either without the late files or after they arrived. */
function wouldLand(world: World, slot: Slot, sectors: Bitfield): boolean {
	const { plan, chain } = world;
	// An injected lack of gas strikes the next proof, which may come long after the fault.
	const struck = chain.landed.filter(({ message: { call, signed }, exitCode }) => {
		const { from, gasLimit } = signed.message;
		return exitCode === EXIT_OUT_OF_GAS && gasLimit >= gasUsed(chain, from, call);
	});
	const faults = [
		...plan.faults,
		...struck.map(({ height }): Fault => ({ kind: 'out-of-gas', at: height * plan.epochMs, count: 1 })),
	];
	const lands = (skipped: Bitfield, from: number, prices: readonly Price[], sendEpochs?: number): boolean => {
		const payable = whenPayable(world, slot, prices, plainGas(world, sectors, skipped));
		return isPossible(plan, faults, sectors.subtract(skipped), [from, slot.close, sendEpochs], payable);
	};
	const late = lateFilesOf(plan);
	const lost = sectors.intersect(plan.fees.lost);
	const missing = lost.union(sectors.intersect(late.sectors));
	const arrived = Math.max(slot.challenge, Math.ceil(late.until / plan.epochMs));
	if (missing.size > lost.size && lands(lost, arrived, chain.prices)) return true;
	if (!lands(missing, slot.challenge, chain.prices)) return false;
	if (missing.size === lost.size && lost.size <= Math.min(FEW.sectors, sectors.size * FEW.share)) return true;
	// Waiting for these sectors is right unless there is a warning. Only a base fee gives one, because it climbs slowly.
	// So the last epochs must either be open, or be closed by the base fee alone.
	const landsLast = (change: Partial<Price>): boolean => {
		const prices = chain.prices.map((price) => ({ ...price, ...change }));
		return lands(missing, slot.challenge, prices, Math.max(HELD_EPOCHS, submitEpochs(plan)));
	};
	const { premium, maxFee } = chain.prices[slot.open];
	return landsLast({}) || (landsLast({ baseFee: BigInt(plan.fees.baseFee) }) && !landsLast({ premium, maxFee }));
}

/** True if the late files arrived in time for another proof, and nothing threatened the other sectors meanwhile. */
function wasWorthWaiting(world: World, slot: Slot): boolean {
	const { faults, epochMs, machines, miners, partitions, proveMs } = world.plan;
	const slots = machines.reduce((sum, machine) => sum + machine.slots, 0);
	// The better proof may queue behind a proof of every partition.
	const provingMs = ((1 + Math.ceil((miners * partitions) / slots)) * proveMs * SLOWEST_PERMILLE) / 1_000;
	const arrived = lateFilesOf(world.plan).until / epochMs;
	const isInTime = arrived + Math.max(LATE_EPOCHS.file, LATE_EPOCHS.proof + provingMs / epochMs) <= slot.close;
	const isHarmless = (fault: Fault): boolean =>
		['late-files', 'spike', 'limit'].includes(fault.kind) ||
		fault.at >= slot.close * epochMs ||
		endOf(fault, epochMs) < (slot.challenge - LOOKBACK) * epochMs;
	const gas = Math.max(...slot.partitions.map((sectors) => worstGas(world, sectors, slot.recovering)));
	return isInTime && faults.every(isHarmless) && isCheap(world, gas, slot.challenge, slot.close);
}

/** True if the limit or the balance paid less than three times for a proof with these skips, at the recent prices. */
export function isBudgetTight({ plan, chain }: World, sender: string, skipped: Bitfield, epoch: number): boolean {
	if (plan.fees === undefined) return false;
	const sectors = chain.slots.flatMap(({ partitions }) => partitions).find((all) => skipped.isSubsetOf(all));
	const gas = gasLimitFor(proofGas(plan, sectors, skipped, unionOf(chain.slots.map((slot) => slot.recovering))));
	const recent = chain.prices.slice(Math.max(0, epoch - 3), epoch + 2);
	const fee = 3n * BigInt(gas) * max(...recent.map((price) => priceOf(price) + LEAST_PREMIUM));
	return recent.some(({ maxFee }) => fee > maxFee || fee > chain.balanceOf(sender, chain.tip));
}

/** True if a verified proof of any partition was cheap in every epoch between these, and no block was full. */
export function isRecoveryCheap(world: World, from: number, until: number): boolean {
	const { plan, chain } = world;
	if (plan.fees === undefined) return true;
	const all = chain.slots.flatMap(({ partitions }) => partitions);
	return isCheap(
		world,
		Math.max(
			...all.map((sectors) =>
				worstGas(world, sectors, plan.fees.faulty.union(sectors.slice(0, sectors.bounds[0] + 1))),
			),
		),
		from,
		until,
	);
}

function isCheap({ plan, chain }: World, gas: number, from: number, until: number): boolean {
	const messages = BigInt(plan.partitions * plan.deadlines + 1);
	const dearest = max(...chain.prices.slice(0, until).map(priceOf)) * BigInt(gas);
	const isWithinLimit = (price: Price): boolean => CHEAP_TIMES * BigInt(gas) * priceOf(price) <= price.maxFee;
	return (
		CHEAP_TIMES * messages * dearest <= BigInt(plan.fees.balance) &&
		chain.prices.slice(from, until).every((price) => price.premium === 0n && isWithinLimit(price))
	);
}

/** The gas limit of a partition's dearest proof. */
function worstGas({ plan }: World, sectors: Bitfield, recovering: Bitfield): number {
	return gasLimitFor(proofGas(plan, sectors, plan.fees.lost.union(lateFilesOf(plan).sectors), recovering));
}

/** The gas limit of a proof that recovers nothing. It must skip the sectors that the chain shows as recovering. */
function plainGas({ plan, chain }: World, sectors: Bitfield, skipped: Bitfield): number {
	const recovering = unionOf(chain.slots.map((slot) => slot.recovering));
	return gasLimitFor(proofGas(plan, sectors, skipped.union(recovering), recovering));
}

/** What one unit of gas must offer to get into the epoch's tipset. */
function priceOf({ baseFee, premium }: Omit<Price, 'maxFee'>): bigint {
	return baseFee + max(premium + 1n, LEAST_PREMIUM);
}

/**
 * When the limit and the balance pay for the message. The balance does if an equal share of what was never spent is
 * enough. It also does if it covers all plain proofs of the miner up to this deadline, each at the highest price so far
 * that the limit allowed.
 */
function whenPayable(world: World, slot: Slot, all: readonly Price[], gas: number): Spans {
	const { plan, chain } = world;
	const missing = plan.fees.lost.union(lateFilesOf(plan).sectors);
	const slots = chain.slots.filter(({ miner, deadline }) => miner === slot.miner && deadline <= slot.deadline);
	const messages = slots.flatMap(({ open, close, partitions }) =>
		partitions.map((sectors) => ({ open, close, gas: BigInt(plainGas(world, sectors, sectors.intersect(missing))) })),
	);
	const spentBy = (epoch: number): bigint =>
		messages.reduce((sum, { open, close, gas: limit }) => {
			const prices = all.slice(open, Math.min(close, epoch + 1));
			const highest = max(...prices.map(({ maxFee }) => maxFee));
			const premiums = all.slice(Math.max(0, open - ESTIMATE_EPOCHS), Math.min(close, epoch + 1));
			const premium = max(...premiums.map((price) => price.premium));
			const fee = limit * priceOf({ baseFee: max(...prices.map(({ baseFee }) => baseFee)), premium });
			return sum + (fee < highest ? fee : highest);
		}, 0n);
	const unproven = slot.due.filter(({ partition }) => !chain.isPosted(slot, partition));
	const unspent = chain.balanceOf(slot.sender, chain.tip) / BigInt(unproven.length);
	const changedAt = plan.faults.find(({ kind }) => kind === 'sender')?.at ?? plan.endMs;
	const payable: [number, number][] = [];
	for (let epoch = slot.open; epoch < slot.close; epoch++) {
		const price = all[epoch];
		const at = epoch * plan.epochMs;
		const balance = BigInt(at > changedAt ? AMPLE_BALANCE : plan.fees.balance);
		const fee = BigInt(gas) * priceOf(price);
		if (fee <= price.maxFee && (fee <= unspent || spentBy(epoch) <= balance)) payable.push([at, at + plan.epochMs]);
	}
	return spans(...payable);
}

/** F2, F3 and F5, for each message that a machine is about to sign. */
export function checkFees({ world, state }: SimNode, effects: readonly Effect[]): readonly string[] {
	const { plan, chain } = world;
	if (plan.fees === undefined) return [];
	const isNew = effects.some((effect) => effect.type === 'decision' && effect.decision.name === 'sign');
	return effects.flatMap((effect) => {
		if (effect.type !== 'sign') return [];
		const { gas, call, miner } = effect;
		// A machine learns of a new limit or base fee with its next view.
		const { baseFee, sender } = state.chain.views.get(miner);
		if (gas.feeCap * BigInt(gas.limit) > sender.maxFee) return ['F2 a message exceeds the fee limit'];
		const past = chain.prices.slice(0, chain.epoch + 1);
		const market = max(2n * LEAST_PREMIUM, ...past.map(({ premium }) => premium));
		// A replacement must outbid what was offered under an earlier, higher limit.
		const isNearLimit = 4n * gas.premium * BigInt(gas.limit) > max(...past.map(({ maxFee }) => maxFee));
		if (isNearLimit && gas.premium > MARKET_TIMES * market)
			return ['F3 a premium is near the limit although nobody competes'];
		const isUnpayable = (isNew && call.kind === 'declare-recovered' ? call.declarations : []).some((declared) => {
			const slot = chain.slots.find((other) => other.miner === miner && other.deadline === declared.deadline);
			const used = proofGas(plan, slot.partitions[declared.partition], Bitfield.empty, declared.sectors);
			return BigInt(gasLimitFor(used)) * baseFee > sender.maxFee;
		});
		return isUnpayable ? ['F5 a recovery is declared although the limit does not pay for its proof'] : [];
	});
}
