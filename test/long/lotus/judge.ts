/** Judges the deadlines by the chain alone. Lotus encodes and decodes the parameters, and its actors decide. */
import assert from 'node:assert/strict';
import { until } from '../../support/until.ts';
import { type Deadline, type GenesisMiner, MINER, type PrivateChain, RIVAL } from './chain.ts';
import { membersOf } from './rpc.ts';

/** An executed SubmitWindowedPoSt. */
export interface Submission {
	readonly from: string;
	readonly partitions: readonly number[];
	readonly skipped: number;
	readonly epoch: number;
	readonly exitCode: number;
}

const METHOD = { submit: 5, dispute: 24 };
const POST_CHAIN_COMMIT_TAG = 9;
/** The state shows the end of a deadline after this many more epochs. */
const SETTLE_EPOCHS = 2;
const POLL_MS = 1_000;

export class Judge {
	readonly totals = { deadlines: 0, partitions: 0, disputesSurvived: 0 };
	readonly #chain: PrivateChain;
	#judgedChallenge = 0;

	constructor(chain: PrivateChain) {
		this.#chain = chain;
	}

	/** Waits until each partition of the deadline has a proof on chain. Returns the messages that carried them. */
	async untilLanded(deadline: Deadline): Promise<readonly Submission[]> {
		const chain = this.#chain;
		await chain.untilEpoch(deadline.open);
		const due = (await chain.partitions(MINER, deadline)).length;
		const isOver = async (): Promise<boolean> => {
			const proven = (await chain.call('StateMinerDeadlines', MINER.address, null))[deadline.index].PostSubmissions;
			return membersOf(proven).length === due || (await chain.height()) >= deadline.close + SETTLE_EPOCHS;
		};
		await until(`the end of deadline ${deadline.index}`, isOver, 2 * 60 * chain.epochMs, POLL_MS);
		return this.#landed(deadline);
	}

	/** Judges every deadline that has closed since the last call, including those between two steps. */
	async judgeClosed(): Promise<void> {
		const height = await this.#chain.height();
		for (;;) {
			const deadline = await this.#chain.deadlineAfter(MINER, this.#judgedChallenge);
			if (height < deadline.close + SETTLE_EPOCHS) break;
			await this.#judge(deadline);
			this.#judgedChallenge = deadline.challenge;
		}
		assert.deepEqual(membersOf(await this.#chain.call('StateMinerFaults', MINER.address, null)), [], 'faulty sectors');
	}

	async judgeThrough(deadline: Deadline): Promise<void> {
		await this.#chain.untilEpoch(deadline.close + SETTLE_EPOCHS);
		await this.judgeClosed();
	}

	/** All messages for the deadline, including those that the actor refused. */
	async submissions(deadline: Deadline): Promise<readonly Submission[]> {
		const chain = this.#chain;
		const head = await chain.call('ChainHead');
		const submissions: Submission[] = [];
		for (const cid of (await chain.call('StateListMessages', { To: MINER.address }, head.Cids, deadline.open)) ?? []) {
			const { From, Method, Params } = await chain.call('ChainGetMessage', cid);
			if (Method !== METHOD.submit) continue;
			const params = await chain.call('StateDecodeParams', MINER.address, Method, Params, null);
			const executed = await chain.call('StateSearchMsg', null, cid, -1, false);
			if (params.Deadline !== deadline.index || executed === null) continue;
			submissions.push({
				from: await chain.call('StateAccountKey', From, null),
				partitions: params.Partitions.map(({ Index }) => Index),
				skipped: params.Partitions.flatMap(({ Skipped }) => membersOf(Skipped)).length,
				epoch: executed.Height - 1,
				exitCode: executed.Receipt.ExitCode,
			});
		}
		return submissions.toSorted((a, b) => a.epoch - b.epoch);
	}

	/**
	 * The chain accepts a proof without verifying it, so only a dispute shows that it is valid. As the control, the rival
	 * sends a block's WinningPoSt as its proof. That is well-formed garbage, which must be accepted and lose its dispute.
	 */
	async disputeGarbage(): Promise<void> {
		const chain = this.#chain;
		const deadline = await chain.deadlineAfter(RIVAL, chain.epochNow());
		await chain.untilEpoch(deadline.open + 1);
		const { Blocks, Cids } = await chain.call('ChainHead');
		const { WindowPoStProofType } = await chain.call('StateMinerInfo', RIVAL.address, null);
		await this.#send(RIVAL, METHOD.submit, {
			Deadline: deadline.index,
			Partitions: [{ Index: 0, Skipped: [0] }],
			Proofs: [{ PoStProof: WindowPoStProofType, ProofBytes: Blocks[0].WinPoStProof[0].ProofBytes }],
			ChainCommitEpoch: deadline.challenge,
			ChainCommitRand: await chain.call(
				'StateGetRandomnessFromTickets',
				POST_CHAIN_COMMIT_TAG,
				deadline.challenge,
				null,
				Cids,
			),
		});
		await chain.untilEpoch(deadline.close + SETTLE_EPOCHS);
		const faults = async () => membersOf((await chain.partitions(RIVAL, deadline))[0].FaultySectors);
		assert.deepEqual(await faults(), []);
		await this.#send(RIVAL, METHOD.dispute, { Deadline: deadline.index, PoStIndex: 0 });
		assert.notDeepEqual(await faults(), [], 'the lost dispute makes its sectors faulty');
	}

	async #landed(deadline: Deadline): Promise<readonly Submission[]> {
		const all = await this.submissions(deadline);
		const landed = all.filter(({ exitCode }) => exitCode === 0);
		const due = [...(await this.#chain.partitions(MINER, deadline)).keys()];
		const what = `deadline ${deadline.index}: ${JSON.stringify(all)}`;
		assert.deepEqual(
			landed.flatMap(({ partitions }) => partitions).toSorted((a, b) => a - b),
			due,
			`a partition is missing in ${what}`,
		);
		assert.ok(
			landed.every(({ skipped }) => skipped === 0),
			`a healthy sector is skipped in ${what}`,
		);
		return landed;
	}

	async #judge(deadline: Deadline): Promise<void> {
		const landed = await this.#landed(deadline);
		for (const index of landed.keys()) {
			const dispute = this.#send(MINER, METHOD.dispute, { Deadline: deadline.index, PoStIndex: index });
			await assert.rejects(dispute, /failed to dispute valid post/, `proof ${index} of deadline ${deadline.index}`);
		}
		this.totals.deadlines += 1;
		this.totals.partitions += landed.flatMap(({ partitions }) => partitions).length;
		this.totals.disputesSurvived += landed.length;
	}

	/** The rival's owner calls a miner actor. Rejects if the actor refuses the call, which the gas estimate shows. */
	async #send({ address }: GenesisMiner, method: number, params: unknown): Promise<void> {
		const chain = this.#chain;
		const { Code } = await chain.call('StateGetActor', address, null);
		const message = {
			From: await chain.ownerOf(RIVAL),
			To: address,
			Value: '0',
			Method: method,
			Params: await chain.call('StateEncodeParams', Code, method, params),
		};
		const { CID } = await chain.call('MpoolPushMessage', message, null);
		const { Receipt } = await chain.call('StateWaitMsg', CID, 1, -1, true);
		assert.equal(Receipt.ExitCode, 0, `method ${method} of ${address}`);
	}
}
