/** Randomness, challenges, deadline arithmetic and the network's constants. */
import assert from 'node:assert/strict';
import { deadlineInfoFromJson, deadlineInfoToJson } from '../../../src/codec/chain/lotus-json-state.ts';
import { beaconEntry, digestOf, postChallenge } from '../../../src/devnet/chain/randomness.ts';
import { deadlineInfo, declarationDeadline, disputable, periodStartOf } from '../../../src/devnet/deadlines.ts';
import { provingPeriod, REAL_POLICY } from '../../../src/devnet/policy.ts';
import { epoch } from '../../../src/domain/ids.ts';
import { limits } from '../../../src/domain/limits.ts';
import { PROOF_BYTES, proofShape } from '../../../src/domain/proofs/proof.ts';
import { deadlineAfter, dueDeadlines } from '../../../src/node/proving/chain/due-deadlines.ts';
import type { Kind } from '../kind.ts';
import { hex, someBytes, someEpoch, someInteger, someMiner, unhex } from '../shapes.ts';

/** The FVM's `verify_post` clears the two highest bits, so that the randomness is a field element. */
const masked = (bytes: Uint8Array): string => hex(bytes.with(31, (bytes[31] ?? 0) & 0x3f));

/** The node asks the embedded chain over RPC, so the tags and the entropy of its requests are under test too. */
export const randomness: Kind = async (random, { upstream, devnet, chain }) => {
	const { head } = devnet.node.chain;
	const { seed } = devnet.node.options;
	const miner = someMiner(random);
	const at = epoch(head.height - random.between(0, 80));
	const draw = (source: Uint8Array) =>
		upstream.ask<{ windowPost: string; postCommit: string }>('randomness', {
			digest: digestOf(source),
			epoch: at,
			miner,
		});
	const challenge = masked(unhex((await draw(beaconEntry(seed, at).data)).windowPost));
	assert.equal(await chain.postRandomness(miner, at, head.key), challenge);
	assert.equal(postChallenge(seed, miner, at), challenge);
	const { postCommit } = await draw(devnet.node.chain.ticket(head, at));
	assert.equal(await chain.commitRandomness(at, head.key), postCommit);
};

export const challenges: Kind = async (random, { upstream }) => {
	const { worker, library } = await upstream.ask<{ worker: number[]; library: number[] }>('challenges', {
		proofType: random.pick([0, 1, 2, 3, 4, 10, 11, 12, 13, 13, 13, 14, 14]),
		randomness: masked(someBytes(random, 32)),
		sector: random.pick([random.between(0, 30_000_000), someInteger(random, 53)]),
	});
	assert.deepEqual(worker, library);
};

interface Deadlines {
	readonly current: unknown;
	readonly next: unknown;
	readonly due: readonly unknown[];
	readonly cutoffPassed: boolean;
	readonly disputable: readonly boolean[];
}

export const deadline: Kind = async (random, { upstream }) => {
	const policy = REAL_POLICY;
	const offset = random.between(0, provingPeriod(policy) - 1);
	// Most epochs are next to an open, a challenge or a cutoff.
	const open = periodStartOf(policy, offset, someEpoch(random)) + random.between(0, 47) * policy.challengeWindow;
	const at = epoch(open - random.pick([0, 20, 70, random.between(0, 59)]) + random.between(-1, 1));
	const periodStart = periodStartOf(policy, offset, at);
	const current = deadlineInfo(policy, periodStart, Math.floor((at - periodStart) / policy.challengeWindow), at);
	const steps = random.pick([0, 1, 2, 47, random.between(0, 47)]);
	const index = (current.index + steps) % policy.periodDeadlines;
	const theirs = await upstream.ask<Deadlines>('deadline', { offset, epoch: at, index });

	assert.deepEqual(deadlineInfoToJson(current), theirs.current);
	const next = declarationDeadline(policy, periodStart, index, at);
	assert.deepEqual(deadlineInfoToJson(next), theirs.next);
	assert.equal(at >= next.faultCutoff, theirs.cutoffPassed);
	const ours = Array.from({ length: policy.periodDeadlines }, (_, i) => disputable(policy, periodStart, i, at));
	assert.deepEqual(ours, theirs.disputable);

	const windowOf = (json: unknown) => {
		const info = deadlineInfoFromJson(json);
		const { challenge, close } = info;
		return { periodStart: info.periodStart, deadline: info.index, challenge, open: info.open, close };
	};
	const read = deadlineInfoFromJson(theirs.current);
	assert.deepEqual(deadlineAfter(read, steps), windowOf(theirs.next));
	assert.deepEqual(dueDeadlines(read), theirs.due.map(windowOf));
};

export const constants: Kind = async (_random, { upstream }) => {
	const { policy, proofTypes } = await upstream.ask<{
		policy: { declarationsMax: number };
		proofTypes: { type: number }[];
	}>('constants');
	assert.deepEqual(REAL_POLICY, { ...REAL_POLICY, ...policy });
	assert.equal(limits.addressedPartitions, policy.declarationsMax);
	const ours = proofTypes.map(({ type }) => {
		const { sectorSize, partitionSectors } = proofShape(type);
		return { type, sectorSize, partitionSectors, proofBytes: PROOF_BYTES };
	});
	assert.deepEqual(ours, proofTypes);
};
