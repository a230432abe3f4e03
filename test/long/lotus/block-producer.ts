/**
 * Mines the operator's blocks through the daemon's API, as lotus-miner would (miner/miner.go).
 *
 * lotus-miner cannot do it here, because the chain must go on while lotus-miner is dead.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { blake2b } from '@noble/hashes/blake2.js';
import { encodeCbor } from '../../../src/codec/cbor.ts';
import { actorIdOfAddress, addressBytes, parseAddress } from '../../../src/codec/chain/address.ts';
import { commROfSealedCid } from '../../../src/codec/chain/cid.ts';
import { MINER, type PrivateChain } from './chain.ts';
import { type ProveBlock, WINNING_POST_2KIB } from './winning-post.ts';

/** The domain separation tags of go-state-types. */
const TAG = { ticket: 1, election: 2, winningPost: 3 };
const BLOCKS_PER_EPOCH = 5;
const MINER_CBOR = encodeCbor(addressBytes(parseAddress(MINER.address)));

export class BlockProducer implements AsyncDisposable {
	/** Rejects if a block cannot be made. */
	readonly running: Promise<void>;
	readonly #chain: PrivateChain;
	readonly #prove: ProveBlock;
	#isStopped = false;

	constructor(chain: PrivateChain, prove: ProveBlock) {
		this.#chain = chain;
		this.#prove = prove;
		this.running = this.#run();
	}

	/** If the machine falls behind, the missed epochs become null rounds, so the chain stays with the clock. */
	async #run(): Promise<void> {
		for (let epoch = 1; !this.#isStopped; epoch = Math.max(epoch + 1, this.#chain.epochNow())) {
			const block = await this.#blockFor(epoch);
			await sleep(Math.max(0, this.#chain.timeOf(epoch) - Date.now()));
			if (block === undefined) continue;
			await this.#chain.call('SyncSubmitBlock', block);
			await this.#chain.untilEpoch(epoch);
		}
	}

	/** Undefined if the miner does not win the epoch. */
	async #blockFor(epoch: number) {
		const chain = this.#chain;
		const parent = await chain.call('ChainHead');
		const base = await chain.call('MinerGetBaseInfo', MINER.address, epoch, parent.Cids);
		const beacon = Buffer.from((base.BeaconEntries?.at(-1) ?? base.PrevBeaconEntry).Data, 'base64');
		const vrf = async (input: Buffer): Promise<string> =>
			(await chain.call('WalletSign', base.WorkerKey, input.toString('base64'))).Data;

		const election = await vrf(draw(beacon, TAG.election, epoch, MINER_CBOR));
		const wins = winCount(election, Number(base.MinerPower) / Number(base.NetworkPower));
		if (wins === 0) return undefined;
		const parentTicket = Buffer.from(parent.Blocks[0].Ticket.VRFProof, 'base64');
		const ticket = await vrf(draw(beacon, TAG.ticket, epoch - 1, Buffer.concat([MINER_CBOR, parentTicket])));
		const proof = await this.#winningPost(base.Sectors[0], draw(beacon, TAG.winningPost, epoch, MINER_CBOR));
		return chain.call('MinerCreateBlock', {
			Miner: MINER.address,
			Parents: parent.Cids,
			Ticket: { VRFProof: ticket },
			Eproof: { WinCount: wins, VRFProof: election },
			BeaconValues: base.BeaconEntries,
			Messages: await chain.call('MpoolSelect', parent.Cids, 1),
			Epoch: epoch,
			Timestamp: chain.timeOf(epoch) / 1000,
			WinningPoStProof: [{ PoStProof: WINNING_POST_2KIB, ProofBytes: Buffer.from(proof).toString('base64') }],
		});
	}

	#winningPost({ SectorNumber, SealedCID }, randomness: Buffer): Promise<Uint8Array> {
		randomness[31] &= 0x3f;
		return this.#prove({
			proofType: WINNING_POST_2KIB,
			miner: actorIdOfAddress(MINER.address),
			randomness: randomness.toString('hex'),
			sectors: [{ number: SectorNumber, commR: commROfSealedCid(SealedCID['/']) }],
		});
	}

	async [Symbol.asyncDispose](): Promise<void> {
		this.#isStopped = true;
		await this.running.catch(() => undefined);
	}
}

function hash(bytes: Uint8Array): Buffer {
	return Buffer.from(blake2b(bytes, { dkLen: 32 }));
}

/** `DrawRandomnessFromBase` in chain/rand/rand.go. */
function draw(beacon: Buffer, tag: number, epoch: number, entropy: Uint8Array): Buffer {
	const int64 = (value: number): Buffer => Buffer.from(value.toString(16).padStart(16, '0'), 'hex');
	return hash(Buffer.concat([int64(tag), hash(beacon), int64(epoch), entropy]));
}

/** `ComputeWinCount` in chain/types/electionproof.go: the election proof selects a value of a Poisson distribution. */
function winCount(election: string, powerShare: number): number {
	const drawn = Number(hash(Buffer.from(election, 'base64')).readBigUInt64BE()) / 2 ** 64;
	const mean = BLOCKS_PER_EPOCH * powerShare;
	let wins = 0;
	let chance = Math.exp(-mean);
	let chanceOfMore = 1 - chance;
	while (drawn < chanceOfMore && wins < 3 * BLOCKS_PER_EPOCH) {
		wins += 1;
		chance *= mean / wins;
		chanceOfMore -= chance;
	}
	return wins;
}
