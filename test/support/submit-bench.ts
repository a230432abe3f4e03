/** A submitter with proofs to send, and the answers of its chain and wallet. */
import assert from 'node:assert/strict';
import { minerAddress } from '../../src/codec/chain/address.ts';
import { encodeMinerCall } from '../../src/codec/chain/miner-params.ts';
import { type Submission, submissionOf } from '../../src/codec/mesh/submission.ts';
import { resultHash, shortHash, workItem } from '../../src/codec/mesh/work-id.ts';
import type { Effect, EffectOf, EventOf, PoolMessage } from '../../src/core/api.ts';
import type { Partition } from '../../src/core/deadlines/index.ts';
import { Bitfield } from '../../src/domain/bitfield.ts';
import type { Message, PostParams } from '../../src/domain/chain/message.ts';
import { attoFil, epoch, hex32, partitionIndex } from '../../src/domain/ids.ts';
import { limits } from '../../src/domain/limits.ts';
import { CoreBench, DUE_CHALLENGE as challenge, idleRecord, MINER } from './core.ts';

export const NOW = challenge.open + limits.submitDelayEpochs;

export const sectors = Bitfield.of([1, 2, 3, 4]);

export const dueOf = (partition: number) => ({
	partition: partitionIndex(partition),
	sectorCount: 4,
	sectorRoot: hex32('33'.repeat(32)),
});

export const workOf = (partition: number) => workItem('corenet', challenge, dueOf(partition));

export const of = <T extends Effect['type']>(effects: readonly Effect[], type: T): readonly EffectOf<T>[] =>
	effects.filter((effect): effect is EffectOf<T> => effect.type === type);

/** A submitter with verified results for two partitions of an open deadline; `other` ranks after it. */
export class SubmitBench extends CoreBench {
	constructor({ connected = true, first = 'self' } = {}) {
		const submitter = ['chain', 'submitter'] as const;
		super(
			first === 'self'
				? { p: ['prover', 'storage'], self: submitter, other: submitter, c1: ['chain'], c2: ['chain'] }
				: { p: ['prover'], none: [], self: submitter, other: submitter },
		);
		for (let i = 0; i < 24; i++) this.second();
		this.see(challenge.open);
		this.give({ type: 'manifest-held', root: dueOf(0).sectorRoot, sectors });
		if (connected) this.give({ type: 'connected', peer: this.id('other') });
	}

	get sender(): string {
		return this.state.roster.roster.miners[0]?.sender ?? '';
	}

	/** Delivers a local head and view. */
	see(
		at: number,
		{
			nonce = 0,
			pool = [] as readonly PoolMessage[] | null,
			posted = [] as number[],
			baseFee = attoFil(100n),
			budget = {},
			marketPremium = 0n,
			recovering = Bitfield.empty,
		} = {},
	): readonly Effect[] {
		const due = [dueOf(0), dueOf(1)];
		const waiting = pool?.map(({ cid, bytes, signed, call }) => ({ cid, bytes, signed, call })) ?? null;
		const view = {
			miner: MINER,
			epoch: epoch(at),
			challenges: [{ challenge, due, posted: at < challenge.open ? null : Bitfield.of(posted), recovering }],
			sender: { address: this.sender, nonce, pool: waiting, ...budget },
			baseFee,
			...(marketPremium !== null && { marketPremium }),
		};
		return [...this.give({ type: 'head', epoch: epoch(at) }), ...this.give({ type: 'chain-view', view })];
	}

	/** One of the three other chain nodes reports its epoch. */
	receiveEpoch(chainNode: number, at: number): void {
		const name = ['other', 'c1', 'c2'][chainNode] ?? '';
		this.receive(name, { kind: 'rec', body: idleRecord({ chain: true }) }, at);
	}

	prove(partition: number, skipped = Bitfield.empty, fill = partition + 1): readonly Effect[] {
		const { id } = workOf(partition);
		const proof = new Uint8Array(192).fill(fill);
		this.receive('p', { kind: 'res', body: { work: id, proof, skipped, refusals: [], proveMs: 1 } }, NOW);
		return this.give({ type: 'verified', work: id, hash: resultHash(proof, skipped), verdict: 'good' });
	}

	/** Answers a `prepare`, then the `sign` that follows. */
	sign({ work }: EffectOf<'prepare'>): { readonly submission: Submission; readonly effects: readonly Effect[] } {
		const gas = { limit: 1_000, feeCap: attoFil(1_000n), premium: attoFil(100n) };
		const at = { epoch: epoch(NOW), commitEpoch: epoch(NOW - 1), commitRandomness: hex32('00'.repeat(32)) };
		const chain = { randomness: work.randomness, posted: false, pool: [], nextNonce: 0, gas };
		const [sign] = of(this.give({ type: 'prepared', work: work.id, ...at, ...chain }), 'sign');
		assert.ok(sign !== undefined, 'it signs what was prepared');
		const submission = messageOf(this, sign.call.params, { nonce: sign.nonce });
		return { submission, effects: this.give({ type: 'signed', submission }) };
	}

	/** A heartbeat from the prover that lists these submissions as stored. */
	tell(submissions: readonly Submission[]): readonly Effect[] {
		const body = idleRecord({ submissions: submissions.map(({ bytes }) => shortHash(bytes)) });
		return this.receive('p', { kind: 'rec', body }, NOW);
	}
}

export function messageOf(bench: SubmitBench, params: PostParams, change: Partial<Message> = {}): Submission {
	const call = encodeMinerCall({ kind: 'submit-post', params });
	const message: Message = {
		version: 0,
		to: minerAddress(MINER),
		from: bench.sender,
		nonce: 0,
		value: attoFil(0n),
		gasLimit: 1_000,
		gasFeeCap: attoFil(1_000n),
		gasPremium: attoFil(100n),
		...call,
		...change,
	};
	const signed = { message, signatureType: 1 as const, signature: new Uint8Array(65) };
	return submissionOf(workOf(params.partition).id, signed);
}

/** Signed for the first partition; the second one is proven and waits. */
export function signedOnce(options?: ConstructorParameters<typeof SubmitBench>[0]) {
	const bench = new SubmitBench(options);
	bench.prove(0);
	bench.prove(1);
	const [prepare] = of(bench.see(NOW), 'prepare');
	assert.ok(prepare !== undefined);
	const { submission, effects } = bench.sign(prepare);
	return { bench, submission, effects: [...effects, ...bench.give({ type: 'tick' })] };
}

export function paramsOf(partition: number, change: Partial<PostParams> = {}): PostParams {
	return {
		deadline: challenge.deadline,
		partition: partitionIndex(partition),
		skipped: Bitfield.empty,
		proofType: challenge.proofType,
		proof: new Uint8Array(192).fill(partition + 1),
		commitEpoch: epoch(NOW - 1),
		commitRandomness: hex32('00'.repeat(32)),
		...change,
	};
}

/** A submitter that restarted after signing, but before publishing, the first partition's message. */
export function heldOnce() {
	const { bench, submission } = signedOnce();
	bench.restart();
	bench.give({ type: 'connected', peer: bench.id('other') });
	bench.give({ type: 'manifest-held', root: dueOf(0).sectorRoot, sectors });
	return { bench, submission, effects: [...bench.see(NOW + 1)] };
}

export const secondsOf = (bench: SubmitBench, count: number): readonly Effect[] =>
	Array.from({ length: count }, () => bench.second()).flat();

export const workIn = (bench: CoreBench, partition: number): Partition => {
	const work = bench.state.partitions.get(workOf(partition).id);
	assert.ok(work !== undefined);
	return work;
};

/** The answer to a `prepare` effect. */
export function preparedFor({ work }: EffectOf<'prepare'>): EventOf<'prepared'> {
	const gas = { limit: 1_000, feeCap: attoFil(1_000n), premium: attoFil(100n) };
	const at = { epoch: epoch(NOW), commitEpoch: epoch(NOW - 1), commitRandomness: hex32('00'.repeat(32)) };
	return {
		type: 'prepared',
		work: work.id,
		randomness: work.randomness,
		posted: false,
		pool: [],
		nextNonce: 0,
		gas,
		...at,
	};
}

/** Delivers a statement from another process with this node's key. */
export function clone(bench: SubmitBench): void {
	bench.state.catchUp.completed = 1;
	const { incarnation, sequence } = bench.state.identity;
	const said = { network: 'corenet', from: bench.id('self'), incarnation, sequence: sequence + 5, epoch: epoch(NOW) };
	const envelope = { ...said, kind: 'rec', body: idleRecord() } as const;
	bench.give({ type: 'statement', envelope, raw: new Uint8Array(1), relay: bench.id('other'), ageMs: 0 });
	assert.ok(bench.state.identity.cloned);
}
