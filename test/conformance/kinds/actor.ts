/**
 * Runs random skips, faults, recoveries, terminations and missed deadlines through the embedded actor and through the
 * published state transitions. It also checks that the node would prove the sectors that the real actor verifies.
 */
import assert from 'node:assert/strict';
import { minerAddress } from '../../../src/codec/chain/address.ts';
import { partitionsFromJson } from '../../../src/codec/chain/lotus-json-state.ts';
import { bitfieldFromJson, bitfieldToJson } from '../../../src/codec/chain/rle-plus.ts';
import { Abort } from '../../../src/devnet/actor/abort.ts';
import { terminateSectors } from '../../../src/devnet/actor/amend.ts';
import type { CallContext } from '../../../src/devnet/actor/context.ts';
import { endEpoch } from '../../../src/devnet/actor/cron.ts';
import { invokeMiner } from '../../../src/devnet/actor/invoke.ts';
import {
	activeSectors,
	type Deadline,
	liveSectors,
	type Miner,
	type Partition,
	type StateTree,
} from '../../../src/devnet/actor/state.ts';
import { makeGenesis } from '../../../src/devnet/genesis.ts';
import { REAL_POLICY as policy, provingPeriod } from '../../../src/devnet/policy.ts';
import { Bitfield, unionOf } from '../../../src/domain/bitfield.ts';
import { type PartitionState, sectorsToProve } from '../../../src/domain/chain/chain.ts';
import type { Message } from '../../../src/domain/chain/message.ts';
import { epoch, hex32 } from '../../../src/domain/ids.ts';
import { PROOF_BYTES } from '../../../src/domain/proofs/proof.ts';
import type { Random } from '../../sim/common/random.ts';
import type { Kind, Tools } from '../kind.ts';
import { PARTITION_SECTORS, someEpoch, someLoss, someMiner, someSectors, times, unhex } from '../shapes.ts';
import type { RunLengths, UpstreamCall } from '../upstream.ts';
import type { EncodedCall } from './params.ts';

const PERIODS = 3;
const ZEROS = hex32('00'.repeat(32));

type Step = UpstreamCall | { readonly kind: 'terminate'; readonly sectors: RunLengths } | { readonly kind: 'close' };

interface Outcome {
	readonly exitCode: number;
	readonly reason?: string;
	readonly proven?: { readonly sectors: RunLengths; readonly verified: boolean } | null;
	readonly partitions: unknown;
	readonly posted: RunLengths;
}

/** One deadline of an embedded miner, with the record of its steps. */
class Script {
	readonly steps: { step: Step; abort?: Abort; verified?: Bitfield; after: Deadline }[] = [];
	readonly #tools: Tools;
	readonly index: number;
	#world: StateTree;
	#epoch: number;

	constructor(tools: Tools, world: StateTree, index: number, at: number) {
		[this.#tools, this.#world, this.index, this.#epoch] = [tools, world, index, at];
	}

	get miner(): Miner {
		return [...this.#world.miners.values()][0] as Miner;
	}

	get deadline(): Deadline {
		return this.miner.deadlines[this.index] as Deadline;
	}

	advance(to: number): void {
		for (; this.#epoch < to; this.#epoch++) this.#world = endEpoch(policy, this.#world, this.#epoch).world;
	}

	close(at: number): void {
		this.advance(at);
		this.steps.push({ step: { kind: 'close' }, after: this.deadline });
	}

	terminate(sectors: Bitfield): void {
		this.#world = terminateSectors(minerAddress(this.miner.id), sectors)(this.#world);
		this.steps.push({ step: { kind: 'terminate', sectors: bitfieldToJson(sectors) }, after: this.deadline });
	}

	async call(step: UpstreamCall): Promise<void> {
		const { method, params } = await this.#tools.upstream.ask<EncodedCall>('encode-params', step);
		const verified: number[] = [];
		const context: CallContext = {
			policy,
			epoch: epoch(this.#epoch),
			caller: this.miner.worker,
			commitRandomness: () => ZEROS,
			postChallenge: () => ZEROS,
			async verify({ sectors }) {
				verified.push(...sectors.map(({ number }) => number));
				return { ok: true };
			},
		};
		try {
			const message = { method, params: unhex(params) } as Message;
			this.#world = (await invokeMiner(context, this.#world, this.miner, message)).world;
			this.steps.push({ step, verified: Bitfield.of(verified), after: this.deadline });
		} catch (abort) {
			if (!(abort instanceof Abort)) throw abort;
			this.steps.push({ step, abort, after: this.deadline });
		}
	}
}

function stateOf(partition: Partition): PartitionState {
	const { sectors: all, faults: faulty, recoveries: recovering } = partition;
	return { all, faulty, recovering, live: liveSectors(partition), active: activeSectors(partition) };
}

/** The sectors that the node's proofs of these partitions would cover. */
function provenByNode(states: readonly PartitionState[], posted: readonly { index: number; skipped: RunLengths }[]) {
	return unionOf(
		posted.map(({ index, skipped }) => {
			const state = states[index];
			return state === undefined ? Bitfield.empty : sectorsToProve(state).subtract(bitfieldFromJson(skipped));
		}),
	);
}

/** Sectors of a partition in any state. A few choices name a missing partition or a sector outside it. */
function someTarget(random: Random, { partitions }: Deadline): { index: number; sectors: RunLengths } {
	const index = random.chance(30) ? partitions.length : random.between(0, partitions.length - 1);
	const { sectors, faults, recoveries } = partitions[index] ?? (partitions[0] as Partition);
	const chosen = someLoss(random, random.pick([sectors, sectors, faults, recoveries]));
	const stray = Bitfield.of(random.chance(50) ? [sectors.bounds.at(-1) as number] : []);
	return { index, sectors: bitfieldToJson(chosen.union(stray)) };
}

async function playPeriod(random: Random, script: Script, sectors: Bitfield, open: number): Promise<void> {
	script.advance(open - policy.faultDeclarationCutoff - 1);
	for (let i = random.between(0, 4); i > 0; i--) {
		const kind = random.pick(['declare-faults', 'declare-recovered', 'declare-recovered', 'terminate'] as const);
		const declarations = times(random.between(1, 3), () => someTarget(random, script.deadline)).map((target) => ({
			deadline: script.index,
			partition: target.index,
			sectors: target.sectors,
		}));
		if (kind === 'terminate') script.terminate(someLoss(random, someLoss(random, sectors)));
		else await script.call({ kind, declarations });
	}
	script.advance(open + random.between(0, policy.challengeWindow - 1));
	for (let i = random.between(0, 5); i > 0; i--) {
		const targets = times(random.pick([1, 1, 1, 2, 3]), () => someTarget(random, script.deadline));
		const partitions = targets.map(({ index, sectors: skipped }) => ({ index, skipped }));
		const { size } = provenByNode(script.deadline.partitions.map(stateOf), partitions);
		const bytes = '00'.repeat(PROOF_BYTES * Math.ceil(size / script.miner.partitionSectors));
		const commitment = { commitEpoch: open - policy.challengeLookback, commitRandomness: ZEROS };
		const proofs = [{ type: script.miner.proofType, bytes }];
		await script.call({ kind: 'submit-post', deadline: script.index, partitions, proofs, ...commitment });
	}
	script.close(open + policy.challengeWindow);
}

export const actor: Kind = async (random, tools) => {
	// The unoptimized libraries need seconds for full partitions, so most are small.
	const partitionSectors = random.chance(20) ? PARTITION_SECTORS : random.between(2, 24);
	const sectors = someSectors(random, random.between(partitionSectors, 3 * partitionSectors));
	const open = someEpoch(random);
	const index = random.between(0, 47);
	const period = provingPeriod(policy);
	const last = open + policy.challengeWindow - 1;
	const expiring = someLoss(random, someLoss(random, sectors));
	const expiration = last + random.pick([0, 1, period, random.between(-100, 2 * period)]);
	const common = { deadline: index, sealProof: 8, commR: ZEROS };
	const miner = {
		id: someMiner(random),
		proofType: 13,
		partitionSectors,
		periodOffset: (open - index * policy.challengeWindow) % period,
		sectors: [...sectors].map((number) => ({ number, ...common, ...(expiring.has(number) && { expiration }) })),
	};
	const startEpoch = open - 2 * policy.challengeWindow;
	const script = new Script(tools, makeGenesis({ seed: '', policy, startEpoch }, [miner]).world, index, startEpoch);
	let before = script.deadline.partitions.map(stateOf) as readonly PartitionState[];
	for (let i = 0; i < PERIODS; i++) await playPeriod(random, script, sectors, open + i * period);

	const outcomes = await tools.upstream.ask<Outcome[]>('run-deadline', {
		partitionSectors,
		sectors: bitfieldToJson(sectors),
		expiring: bitfieldToJson(expiring),
		expiration,
		last,
		steps: script.steps.map(({ step }) => step),
	});
	for (const [i, { step, abort, verified, after }] of script.steps.entries()) {
		const { exitCode, reason = '', proven, partitions, posted } = outcomes[i] as Outcome;
		const states = partitionsFromJson(partitions);
		assert.deepEqual(
			[
				i,
				abort?.exitCode ?? 0,
				abort?.message.slice(-reason.length) ?? '',
				after.partitions.map(stateOf),
				after.posted,
			],
			[i, exitCode, reason, states, bitfieldFromJson(posted)],
		);
		if (step.kind === 'submit-post' && proven) {
			const covered = bitfieldFromJson(proven.sectors);
			assert.deepEqual([i, provenByNode(before, step.partitions)], [i, covered]);
			assert.deepEqual([i, verified], [i, proven.verified ? covered : Bitfield.empty]);
		}
		before = states;
	}
};
