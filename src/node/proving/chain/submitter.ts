/**
 * Runs the core's message effects. The core decides what to send and when, and gets each outcome as an event.
 *
 * A message takes four steps: `prepare` reads the chain and estimates the gas, `sign` signs it, `push` puts it into the
 * mpool, and `search` looks for its receipt. After a close, `lookBack` finds out which partitions were proven.
 */

import { minerAddress } from '../../../codec/chain/address.ts';
import { encodeMinerCall, provenPartitions } from '../../../codec/chain/miner-params.ts';
import { submissionOf } from '../../../codec/mesh/submission.ts';
import type { EffectOf, Event, EventOf, PoolMessage } from '../../../core/api.ts';
import type { Bitfield } from '../../../domain/bitfield.ts';
import type { MessageLookup, PartitionState, TipSet, TipSetKey } from '../../../domain/chain/chain.ts';
import { max } from '../../../domain/chain/fees.ts';
import { storedRuns } from '../../../domain/chain/gas.ts';
import type { Gas, Message, MinerCall, PostParams, SectorDeclaration } from '../../../domain/chain/message.ts';
import type { RecoveryItem } from '../../../domain/chain/recovery.ts';
import { expected, isPosterError, type PosterError } from '../../../domain/errors.ts';
import { type ActorId, type AttoFil, attoFil, epoch, type WorkId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { WorkItem } from '../../../domain/work.ts';
import { actorRefusal, isBeforeOpening, isLostRace, isOutOfGas } from '../../../io/chain/rpc/actor-refusal.ts';
import { isUnreachable, stepOf } from '../../../io/chain/rpc/errors.ts';
import type { Chain } from '../../../ports/chain.ts';
import { LastingError } from '../../../ports/lasting-error.ts';
import type { Log } from '../../../ports/log.ts';
import type { SendingWallet } from '../../../ports/wallet.ts';
import { readClosedDeadline } from './closed-deadline.ts';
import { messageFee } from './message-fee.ts';
import { PendingRecoveries } from './pending-recoveries.ts';
import {
	acceptedPart,
	type BatchLimits,
	declarationGas,
	nextBatch,
	recoveringProofGas,
	undeclared,
} from './recovery-batch.ts';
import { nextNonceOf, poolOf } from './view-reader.ts';

/** A recovery that needs more gas is halved: a quarter of a block, which leaves room for the proofs behind it. */
const RECOVERY_GAS = 2_500_000_000;

type Priced = Pick<EventOf<'prepared'>, 'gas' | 'isPredicted'>;

export interface SubmitterPorts {
	readonly chain: Chain;
	readonly wallet: SendingWallet | undefined;
	readonly log: Log;
}

export interface SubmitterOptions {
	/** The miner's sender in the roster. */
	readonly sender: (miner: ActorId) => string | undefined;
	/** This and `batch` are read at each use, because a reload changes them. */
	readonly maxFee: AttoFil;
	readonly batch: BatchLimits;
	/** True if the partition is known to have no recovering sectors, so that the chain will not verify its proof. */
	readonly isOptimistic: (work: WorkItem) => boolean;
	readonly enqueue: (event: Event) => void;
}

export class Submitter {
	readonly #ports: SubmitterPorts;
	readonly #options: SubmitterOptions;
	/** Each miner's last gas estimate for an optimistically accepted proof. */
	readonly #estimates = new Map<ActorId, Gas>();
	readonly #pendingRecoveries: PendingRecoveries;
	/**
	 * Logs each miner's failure to send without repeating it. Only a successful push ends that failure, because the steps
	 * before the failing one succeed again at each retry.
	 */
	readonly #sendError: LastingError;

	constructor(ports: SubmitterPorts, options: SubmitterOptions) {
		this.#ports = ports;
		this.#options = options;
		this.#pendingRecoveries = new PendingRecoveries(ports.chain);
		this.#sendError = new LastingError(ports.log, 'cannot send a message');
	}

	lastEstimate(miner: ActorId): Gas | undefined {
		return this.#estimates.get(miner);
	}

	/**
	 * Effect `prepare`. Reads fresh state, because a reorg may have changed the randomness or the partition may have been
	 * posted.
	 */
	async prepare(effect: EffectOf<'prepare'>): Promise<void> {
		const { work, readsPool } = effect;
		const { chain } = this.#ports;
		try {
			const head = await chain.head();
			// With a busy mpool both reads are slow, so run them concurrently.
			const [prepared, queue] = await Promise.all([
				this.#readChainState(effect, head),
				this.#readPending(this.#options.sender(work.miner) ?? '', readsPool),
			]);
			this.#options.enqueue({ type: 'prepared', work: work.id, epoch: head.height, ...prepared, ...queue });
		} catch (error) {
			this.#prepareFailed(work.id, work.miner, error);
		}
	}

	/** Effect `prepare-recovery`. */
	async prepareRecovery({ work, sectors }: EffectOf<'prepare-recovery'>): Promise<void> {
		const { chain } = this.#ports;
		const sender = this.#options.sender(work.miner) ?? '';
		try {
			const head = await chain.head();
			const [partitions, actor] = await Promise.all([
				chain.partitions(work.miner, work.deadline, head.key),
				chain.actor(sender, head.key),
			]);
			// These need no declaration: they are no longer faulty, or are declared already.
			const settled = sectors.subtract(undeclared(partitions));
			const hasWork = settled.size < sectors.size;
			const batch = hasWork ? await this.#recoveryBatch(work, partitions, sectors, head) : null;
			const nonces = { actorNonce: actor.nonce, nextNonce: (await nextNonceOf(chain, sender)) ?? 0 };
			const prepared = { settled, batch, ...nonces };
			this.#options.enqueue({ type: 'recovery-prepared', work: work.id, epoch: head.height, ...prepared });
		} catch (error) {
			this.#prepareFailed(work.id, work.miner, error);
		}
	}

	/** Halves the batch until its gas fits. The actor loads every declared sector. */
	async #recoveryBatch(
		work: RecoveryItem,
		partitions: readonly PartitionState[],
		readable: Bitfield,
		head: TipSet,
	): Promise<EventOf<'recovery-prepared'>['batch']> {
		const wanted = readable.subtract(await this.#pendingRecoveries.read(work, head));
		let { maxSectors } = this.#options.batch;
		for (;;) {
			const declarations = nextBatch(work.deadline, partitions, wanted, { ...this.#options.batch, maxSectors });
			if (declarations.length === 0) return null;
			const sectorCount = declarations.reduce((sum, { sectors }) => sum + sectors.size, 0);
			// The limit for the next attempt.
			maxSectors = Math.floor(sectorCount / 2);
			const canHalve = maxSectors > 0;
			try {
				const batch = await acceptedPart(declarations, (part) => this.#recoveryGas(work, partitions, part, head));
				if (batch.gas.limit > RECOVERY_GAS && canHalve) continue;
				// The chain verifies a proof that recovers sectors, so predict what each partition's next proof will need.
				const proofGas: number[] = [];
				for (const { partition, sectors } of batch.declarations) {
					const state = partitions[partition] as PartitionState;
					const listed = await this.#ports.chain.sectors(work.miner, state.recovering.union(sectors), head.key);
					proofGas.push(recoveringProofGas(state, sectors, listed, storedRuns(partitions, partition)));
				}
				return { ...batch, proofGas };
			} catch (error) {
				if (!canHalve || !isOutOfGas(error)) throw error;
			}
		}
	}

	async #recoveryGas(
		{ miner }: RecoveryItem,
		partitions: readonly PartitionState[],
		declarations: readonly SectorDeclaration[],
		head: TipSet,
	): Promise<Priced> {
		try {
			return { gas: await this.#estimate(miner, { kind: 'declare-recovered', declarations }, head.key) };
		} catch (error) {
			if (actorRefusal(error) !== undefined || isOutOfGas(error)) throw error;
			this.#ports.log.warn({ error, code: expected(error).code }, 'gas estimation failed; predicting the gas');
			return this.#predict(miner, declarationGas(partitions, declarations), head);
		}
	}

	/** Submitters may race, and the loser has nothing to fix. If the refusals go on, the core raises an alarm. */
	#logFailure(error: PosterError, facts: object, miner: string): void {
		if (isLostRace(error)) this.#ports.log.debug({ ...facts, error }, 'another message was faster');
		else this.#sendError.failed(error, facts, miner);
	}

	#prepareFailed(work: WorkId, miner: ActorId, error: unknown): void {
		if (!isPosterError(error)) throw error;
		const { code, message: detail } = error;
		this.#logFailure(error, { step: 'prepare', code, work }, minerAddress(miner));
		const refusal = actorRefusal(error);
		const { partition } = error.meta;
		const cause = refusal && { actor: { ...refusal, ...(typeof partition === 'number' && { partition }) } };
		this.#options.enqueue({ type: 'prepare-failed', work, code, refused: code === 'chain-rpc', detail, ...cause });
	}

	async #readChainState(effect: EffectOf<'prepare'>, head: TipSet) {
		const { work, skipped, proof } = effect;
		const { chain } = this.#ports;
		const commitEpoch = work.challenge;
		const [randomness, commitRandomness, postedAtParent, postedAtHead] = await Promise.all([
			chain.postRandomness(work.miner, work.challenge, head.key),
			chain.commitRandomness(commitEpoch, head.key),
			this.#isPosted(work, head.parents),
			this.#isPosted(work, head.key),
		]);
		const { deadline, partition, proofType } = work;
		const params: PostParams = { deadline, partition, proofType, commitEpoch, commitRandomness, skipped, proof };
		const posted = postedAtParent || postedAtHead;
		const priced = posted
			? { gas: { limit: 0, feeCap: attoFil(0n), premium: attoFil(0n) } }
			: await this.#proofGas(effect, params, head);
		return { randomness, posted, commitEpoch, commitRandomness, ...priced };
	}

	/**
	 * Effect `sign`. With `assignsNonce`, for a borrowed key, the full node also picks the nonce and pushes the message.
	 */
	async sign({ work, miner, sender, call, nonce, gas, assignsNonce }: EffectOf<'sign'>): Promise<void> {
		const { wallet } = this.#ports;
		try {
			// If a new roster has changed the sender, the nonce belongs to the old one.
			if (wallet?.sender(miner) !== sender) {
				const code = wallet === undefined ? 'wallet-no-key' : 'wallet-sender-changed';
				return this.#options.enqueue({ type: 'sign-failed', work, nonce, code });
			}
			const signed = await (assignsNonce ? wallet.send(miner, call, gas) : wallet.sign(miner, call, nonce, gas));
			this.#options.enqueue({ type: 'signed', submission: submissionOf(work, signed) });
		} catch (error) {
			if (!isPosterError(error)) throw error;
			// The mpool refused the message, or the reply was lost. The next attempt looks for it in the mpool first.
			if (assignsNonce && (isUnreachable(error) || error.code === 'chain-rpc'))
				return this.#prepareFailed(work, miner, error);
			this.#logFailure(error, { step: 'sign', code: error.code, work }, minerAddress(miner));
			const cause = { reason: `Signing failed: ${error.message}`, advice: error.advice ?? '', ...stepOf(error) };
			this.#options.enqueue({ type: 'sign-failed', work, nonce, code: error.code, cause });
		}
	}

	/** Effect `push`. */
	async push({ cid, signed }: EffectOf<'push'>): Promise<void> {
		try {
			await this.#ports.chain.push(signed);
			this.#sendError.succeeded(signed.message.to);
			this.#options.enqueue({ type: 'pushed', cid, code: null });
		} catch (error) {
			if (!isPosterError(error)) throw error;
			this.#logFailure(error, { step: 'push', code: error.code, cid }, signed.message.to);
			const refusal = isPosterError(error, 'chain-rpc', 'chain-outbid') ? { detail: error.message } : {};
			this.#options.enqueue({ type: 'pushed', cid, code: error.code, isLostRace: isLostRace(error), ...refusal });
		}
	}

	/** Effect `search`. */
	async search({ cid, work, message }: EffectOf<'search'>): Promise<void> {
		const { chain } = this.#ports;
		try {
			const head = await chain.head();
			// No proof can land before its challenge epoch.
			const lookback = work.kind === 'recovery' ? limits.retentionEpochs : Math.max(1, head.height - work.challenge);
			const lookup = (await chain.searchMessage(cid, head.key, lookback)) ?? null;
			const posted = lookup !== null && (await this.#tookEffect(work, lookup));
			const cost = lookup?.message === cid ? await this.#cost(message, lookup) : {};
			this.#options.enqueue({ type: 'searched', cid, epoch: head.height, lookup, posted, ...cost });
		} catch (error) {
			if (!isPosterError(error)) throw error;
			this.#ports.log.debug({ code: error.code, cid }, 'failed to search for a message');
			this.#options.enqueue({ type: 'searched', cid, epoch: epoch(-1), lookup: null, posted: false });
		}
	}

	/** The actor clears PostSubmissions at the close, so only the exit code shows whether a last-epoch proof succeeded. */
	async #tookEffect(work: WorkItem | RecoveryItem, { height, exitCode, tipSet }: MessageLookup): Promise<boolean> {
		return work.kind === 'recovery' || height >= work.close ? exitCode === 0 : this.#isPosted(work, tipSet);
	}

	/** The fee is only reported, so a failed read leaves it out. */
	async #cost(message: Message, { height, tipSet, gasUsed }: MessageLookup): Promise<{ readonly fee?: AttoFil }> {
		try {
			const including = await this.#ports.chain.tipSetByHeight(epoch(height - 1), tipSet);
			return { fee: messageFee(message, gasUsed, including.parentBaseFee) };
		} catch (error) {
			if (isPosterError(error)) return {};
			throw error;
		}
	}

	/** Effect `look-back`. */
	async lookBack({ work }: EffectOf<'look-back'>): Promise<void> {
		const { chain } = this.#ports;
		const { key } = work;
		try {
			const { posted } = await readClosedDeadline(chain, work, await chain.head());
			this.#options.enqueue({ type: 'looked-back', key, posted });
		} catch (error) {
			if (!isPosterError(error)) throw error;
			this.#ports.log.debug(
				{ code: error.code, deadline: work.deadline },
				'failed to read the final state of a deadline',
			);
			this.#options.enqueue({ type: 'looked-back', key, posted: null });
		}
	}

	async #isPosted({ miner, deadline, partition }: WorkItem, at: TipSetKey): Promise<boolean> {
		const deadlines = await this.#ports.chain.deadlines(miner, at);
		return deadlines[deadline]?.postSubmissions.has(partition) ?? false;
	}

	/** Reads the nonce before the mpool, so a message that arrives between the reads is seen and its nonce is skipped. */
	async #readPending(sender: string, readsPool: boolean) {
		let nextNonce = (await nextNonceOf(this.#ports.chain, sender)) ?? 0;
		const pool = readsPool ? await this.#readMpool(sender) : [];
		for (const { signed } of pool) if (signed.message.nonce === nextNonce) nextNonce++;
		return { pool, nextNonce };
	}

	/** An unreadable mpool counts as empty. It rarely matters and must not delay the message. */
	async #readMpool(sender: string): Promise<readonly PoolMessage[]> {
		try {
			return poolOf(sender, await this.#ports.chain.pending([sender]));
		} catch (error) {
			if (!isPosterError(error)) throw error;
			this.#ports.log.warn({ error, code: error.code }, 'failed to read the mpool before signing');
			return [];
		}
	}

	/**
	 * Estimates a proof's gas. Only the actor's refusal stops the message, or a need for more gas than a block has. A
	 * full node that fails to estimate can still accept a message, so after any other failure we predict the gas. We do
	 * the same while its mpool has not seen the opening, because a retry would cost standby its lead over the miner
	 * software.
	 */
	async #proofGas({ work, nonce, gasLimit }: EffectOf<'prepare'>, params: PostParams, head: TipSet): Promise<Priced> {
		try {
			const gas = await this.#estimate(work.miner, { kind: 'submit-post', params }, head.key, nonce);
			if (this.#options.isOptimistic(work) && params.skipped.size === 0) this.#estimates.set(work.miner, gas);
			return { gas };
		} catch (error) {
			const isMpoolBehind = head.height >= work.open && isBeforeOpening(error, work.open);
			if (!isMpoolBehind) {
				if (actorRefusal(error) !== undefined || isOutOfGas(error)) throw error;
				if (await this.#isInHead(work, head)) throw error;
				const facts = { error, code: expected(error).code, work: work.id };
				this.#ports.log.warn(facts, 'gas estimation failed; predicting the gas');
			}
			return this.#predict(work.miner, gasLimit, head);
		}
	}

	/**
	 * `gasLimit` comes from the gas model. To correct that model, we take the miner's last estimate for a plain proof,
	 * which neither skips nor recovers, plus a margin of 25%. Whatever that exceeds the model's plain proof by is added.
	 * For example, 24 million becomes 30, the model has 26, and we add 4. The fee cap covers twice the base fee.
	 */
	#predict(miner: ActorId, gasLimit: number, head: TipSet): Priced {
		const { limit = 0, feeCap = 0n, premium = limits.postPremium } = this.#estimates.get(miner) ?? {};
		const gas = {
			limit: gasLimit + Math.max(0, Math.ceil(limit * 1.25) - limits.postGas),
			feeCap: attoFil(max(feeCap, 2n * head.parentBaseFee + premium)),
			premium: attoFil(premium),
		};
		return { gas, isPredicted: true };
	}

	/**
	 * True if the head has a message that proves just this partition. That message has left the mpool, and the state does
	 * not show its result yet. Normally our estimate fails for it, so without one we would pay for a second message. The
	 * first may be Curio's, or our own if the reply to MpoolPushMessage was lost.
	 *
	 * A batch of several partitions does not count. It fails if we have proven one of them, and the rest must not wait.
	 */
	async #isInHead({ miner, deadline, partition }: WorkItem, head: TipSet): Promise<boolean> {
		const included = await this.#ports.chain.includedProofs(miner, head.key).catch(expected);
		if (isPosterError(included)) return false;
		return included.some(({ params }) => provenPartitions(params, deadline).join() === String(partition));
	}

	async #estimate(miner: ActorId, call: MinerCall, at: TipSetKey, nonce = 0): Promise<Gas> {
		const { method, params: bytes } = encodeMinerCall(call);
		const message: Message = {
			version: 0,
			to: minerAddress(miner),
			from: this.#options.sender(miner) ?? '',
			nonce,
			value: attoFil(0n),
			gasLimit: 0,
			gasFeeCap: attoFil(0n),
			gasPremium: attoFil(0n),
			method,
			params: bytes,
		};
		const priced = await this.#ports.chain.estimateGas(message, this.#options.maxFee, at);
		return { limit: priced.gasLimit, feeCap: priced.gasFeeCap, premium: priced.gasPremium };
	}
}
