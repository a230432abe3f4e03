/**
 * Mines the operator's blocks through the daemon's API, as lotus-miner would (miner/miner.go).
 *
 * lotus-miner cannot do it here: the chain must go on while lotus-miner is dead, and on two cores its WinningPoSt takes
 * longer than an epoch. So our worker computes that proof, from its own copy of the sectors, and Lotus verifies it.
 */
import assert from 'node:assert/strict';
import { cp, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { blake2b } from '@noble/hashes/blake2.js';
import { encodeCbor } from '../../../src/codec/cbor.ts';
import { actorIdOfAddress, addressBytes, parseAddress } from '../../../src/codec/chain/address.ts';
import { commROfSealedCid } from '../../../src/codec/chain/cid.ts';
import type { NativeChild } from '../../../src/io/native/worker/native-child.ts';
import { encodeSectorList } from '../../../src/io/native/worker/sector-list.ts';
import { nativeChild } from '../../support/native-fixtures.ts';
import { MINER, type PrivateChain } from './chain.ts';
import type { LotusPrograms } from './programs.ts';

/** The domain separation tags of go-state-types. */
const TAG = { ticket: 1, election: 2, winningPost: 3 };
const BLOCKS_PER_EPOCH = 5;
const WINNING_POST_2KIB = 0;
const MINER_CBOR = encodeCbor(addressBytes(parseAddress(MINER.address)));

export class BlockProducer implements AsyncDisposable {
	/** Rejects if a block cannot be made. */
	readonly running: Promise<void>;
	readonly #chain: PrivateChain;
	readonly #reader: NativeChild;
	readonly #prover: NativeChild;
	readonly #spool: string;
	#isStopped = false;

	private constructor(chain: PrivateChain, reader: NativeChild, prover: NativeChild, spool: string) {
		this.#chain = chain;
		this.#reader = reader;
		this.#prover = prover;
		this.#spool = spool;
		this.running = this.#run();
	}

	static async start(chain: PrivateChain, programs: LotusPrograms, hasTestParameters: boolean): Promise<BlockProducer> {
		const copy = join(programs.folder, 'block-producer');
		await cp(join(programs.folder, MINER.address), copy, { recursive: true });
		const reader = await nativeChild('vanilla', '--storage', copy);
		const flags = ['--params', programs.parameters, '--engine', 'own', ...(hasTestParameters ? ['--test-params'] : [])];
		return new BlockProducer(chain, reader, await nativeChild('prove', ...flags), join(copy, 'spool'));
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

	async #winningPost(sector, randomness: Buffer): Promise<Uint8Array> {
		randomness[31] &= 0x3f;
		const minerId = actorIdOfAddress(MINER.address);
		const statement = { proofType: WINNING_POST_2KIB, minerId, randomness: randomness.toString('hex') };
		const sectors = encodeSectorList([{ number: sector.SectorNumber, commR: commROfSealedCid(sector.SealedCID['/']) }]);
		await writeFile(this.#spool, await ask(this.#reader, { type: 'open', ...statement }, sectors));
		const job = { type: 'prove', ...statement, spool: this.#spool, slots: [0], memory: 'resident' };
		return ask(this.#prover, job, sectors);
	}

	async [Symbol.asyncDispose](): Promise<void> {
		this.#isStopped = true;
		await this.running.catch(() => undefined);
		await Promise.all([this.#reader.close(), this.#prover.close()]);
	}
}

/** Returns the body of the worker's first answer, apart from its reports of progress. */
async function ask(worker: NativeChild, header, body: Uint8Array): Promise<Uint8Array> {
	const answer = Promise.withResolvers();
	const job = await worker.open({
		frame: (frame) => frame.header.type !== 'phase' && answer.resolve(frame),
		lost: answer.reject,
	});
	await job.send(header, body);
	const frame = await answer.promise.finally(job.close);
	assert.ok(frame.body.length > 0, JSON.stringify(frame.header));
	return frame.body;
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
