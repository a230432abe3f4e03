/**
 * What lotus-miner, Curio and Damocles have in common: they follow the chain, read the disks, get each proof, verify it and
 * submit it. Their rules are those that test/long/interop/faults cites.
 */
import { raceSignal } from 'race-signal';
import { addressBytes, parseAddress } from '../../../../src/codec/address.ts';
import { encodeCbor } from '../../../../src/codec/cbor.ts';
import { encodeMinerCall } from '../../../../src/codec/miner-params.ts';
import { beaconEntry, digestOf, draw, drawTag } from '../../../../src/devnet/chain/randomness.ts';
import { Bitfield } from '../../../../src/domain/bitfield.ts';
import type { DeadlineInfo } from '../../../../src/domain/chain.ts';
import type { PostStatement } from '../../../../src/ports/verifier.ts';
import { tagProof } from '../../../support/fakes/tag-verifier.ts';
import { commROf, WINDOW_TYPE, WINNING_TYPE } from '../fakes/disk.ts';
import { ProcessClock } from '../fakes/time.ts';
import type { Process } from '../fakes/web.ts';
import { type MinerLayout, submits } from '../layout.ts';
import type { Machine } from '../machine.ts';
import type { World } from '../world.ts';

/** A proof, or the sectors that the prover could not read. */
export interface Answer {
	readonly proof: Uint8Array | null;
	readonly skipped: readonly number[];
}

const NO_GAS = { Version: 0, Nonce: 0, Value: '0', GasLimit: 0, GasFeeCap: '0', GasPremium: '0' };

export abstract class Caller implements Process {
	readonly world: World;
	readonly host: string;
	readonly miners: readonly MinerLayout[];
	clock: ProcessClock;
	isRunning = false;
	/** It runs, but its WindowPoSt does not. */
	isIdle = false;
	/** It proves, but its messages do not leave. */
	isMute = false;
	/** It never begins the partition with this index. */
	lostPartition: number | undefined;
	/** Its own check fails for these sectors, although their files are whole. */
	skipped: readonly number[] = [];
	/** Its limit for the fee of a message, in attoFIL. */
	maxFee = 5n * 10n ** 18n;
	/** The storage paths that it does not know. */
	readonly unlisted = new Set<string>();
	/** The miners for which it has made a proof without the mesh, or read a sector that the mesh cannot reach. */
	readonly provedAlone = new Set<number>();
	/** The partitions that it has begun, by miner, opening and index. */
	protected readonly begun = new Set<string>();
	/** It starts a proof this many epochs after the challenge. */
	protected abstract readonly startEpochs: number;
	/** A failed partition starts again at the next head. */
	protected readonly repeats: boolean = false;
	/** Each message reserves the whole fee limit. */
	maximizesCap = false;
	/** It can have the mesh prove its blocks. */
	readonly sendsBlocks: boolean = true;

	constructor(world: World, host: string, miners: readonly MinerLayout[]) {
		this.world = world;
		this.host = host;
		this.miners = miners;
	}

	/** The sections that its adapter needs. `all` are the callers of the layout. */
	abstract adapterConfig(all: readonly Caller[]): object;

	/** Starts its servers and its timers. */
	protected abstract open(): Promise<void> | void;

	/** Gets a WindowPoSt or a WinningPoSt. */
	protected abstract prove(wanted: PostStatement): Promise<Answer>;

	get adapter(): Machine {
		return this.world.machines.find(({ layout }) => layout.hasAdapter);
	}

	async start(): Promise<void> {
		const clock = new ProcessClock(this.world.time);
		this.clock = clock;
		this.isRunning = true;
		await this.open();
		const stop = this.world.chain.parts.node.onHeads(() => clock.after(0, () => this.#onHead()));
		clock.ended.addEventListener('abort', stop);
	}

	kill(): void {
		this.isRunning = false;
		this.clock.kill();
		this.forget();
	}

	/** Drops what a restart loses. */
	protected forget(): void {
		this.begun.clear();
	}

	/** Does what deleting Curio's row of the partition does. */
	askAgain(miner: number, open: number, partition: number): void {
		this.begun.delete(`${miner}/${open}/${partition}`);
	}

	canRead(miner: number, sector: number): boolean {
		if (this.skipped.includes(sector)) return false;
		const { machines, running, web, network } = this.world;
		const holders = machines.filter(
			({ host, disks }) =>
				(host === this.host || !web.isBlocked(this.host, host)) &&
				disks.some((disk) => !this.unlisted.has(disk.path) && !disk.failureOf(miner, sector)),
		);
		// Behind a split, no member reaches both the holder and the adapter.
		const isInMesh = (holder: Machine): boolean =>
			running.includes(holder) &&
			running.some(({ id }) => !network.isSilent(id, holder.id) && !network.isSilent(id, this.adapter.id));
		if (holders.length > 0 && !holders.some(isInMesh)) this.provedAlone.add(miner);
		return holders.length > 0;
	}

	/** The miner wins the next epoch. Resolves with whether its block is on the chain. */
	async mine(miner: number, sector: number): Promise<boolean> {
		const { chain, time, layout } = this.world;
		if (!this.isRunning) return false;
		const height = chain.height + 1;
		const wanted = this.#statement(WINNING_TYPE, miner, height, [sector]);
		const late = new AbortController();
		new ProcessClock(time).after(layout.epochMs, () => late.abort());
		const { proof } = await raceSignal(this.prove(wanted), late.signal).catch(() => ({ proof: null }));
		if (chain.height >= height || !isValid(wanted, proof)) return false;
		await chain.call('Devnet.SetWinner', `f0${miner}`, height);
		return true;
	}

	#onHead(): void {
		const { chain } = this.world;
		for (const { id, mode = 'active', deadlines } of this.isIdle ? [] : this.miners) {
			for (const index of mode === 'active' ? [] : Object.keys(deadlines).map(Number)) {
				const info = chain.deadline(id, index);
				if (chain.height < info.challenge + this.startEpochs) continue;
				const { partitions, posted } = chain.miner(id).deadlines[index];
				for (const [partition, { sectors, faults, recoveries }] of partitions.entries()) {
					const key = `${id}/${info.open}/${partition}`;
					if (this.begun.has(key) || posted.has(partition) || partition === this.lostPartition) continue;
					this.begun.add(key);
					const due = [...sectors.subtract(faults.subtract(recoveries))];
					this.#provePartition(id, info, partition, due).catch((error: unknown) => {
						this.world.logOf(this.host).warn({ error, miner: id }, 'a partition failed');
						if (this.repeats) this.begun.delete(key);
					});
				}
			}
		}
	}

	async #provePartition(miner: number, info: DeadlineInfo, partition: number, due: readonly number[]): Promise<void> {
		const { chain, layout } = this.world;
		const { clock } = this;
		for (let good = due.filter((sector) => this.canRead(miner, sector)); good.length > 0; ) {
			const wanted = this.#statement(WINDOW_TYPE, miner, info.challenge, good);
			const { proof, skipped } = await this.prove(wanted);
			good = good.filter((sector) => !skipped.includes(sector));
			if (skipped.length > 0) continue;
			if (!isValid(wanted, proof)) throw new Error('the proof is invalid');
			do await clock.sleep(layout.epochMs / 2);
			while (chain.height < info.open || this.isMute);
			return this.#submit(miner, info, { partition, proof, skipped: Bitfield.of(due).subtract(Bitfield.of(good)) });
		}
		throw new Error('no sector is readable');
	}

	async #submit(miner: number, { index: deadline, challenge }: DeadlineInfo, post: object): Promise<void> {
		const { chain } = this.world;
		const { Cids } = await chain.call('Filecoin.ChainHead');
		const ticket = await chain.call(
			'Filecoin.StateGetRandomnessFromTickets',
			drawTag.postCommit,
			challenge,
			null,
			Cids,
		);
		const commit = { commitEpoch: challenge, commitRandomness: Buffer.from(ticket, 'base64').toString('hex') };
		const call = { kind: 'submit-post', params: { deadline, proofType: WINDOW_TYPE, ...post, ...commit } };
		const { method: Method, params } = encodeMinerCall(call);
		const message = {
			To: `f0${miner}`,
			From: await this.#sender(miner),
			Method,
			Params: Buffer.from(params).toString('base64'),
		};
		const { Balance } = await chain.call('Filecoin.StateGetActor', message.From, null);
		if (this.maximizesCap && BigInt(Balance) < this.maxFee) throw new Error('mpool push: not enough funds');
		await chain.call('Filecoin.MpoolPushMessage', { ...NO_GAS, ...message }, { MaxFee: `${this.maxFee}` });
	}

	/** `PickAddress` in Lotus's storage/ctladdr/addresses.go. The control address is the mesh's, if the mesh has a sender. */
	async #sender(miner: number): Promise<string> {
		const { chain } = this.world;
		const [worker, control] = [chain.workerOf(miner), chain.senderOf(miner)];
		if (submits(this.miners.find(({ id }) => id === miner))) return worker;
		const { Balance } = await chain.call('Filecoin.StateGetActor', control, null);
		return BigInt(Balance) >= (this.maximizesCap ? this.maxFee : 10n ** 15n) ? control : worker;
	}

	#statement(proofType: number, miner: number, epoch: number, numbers: readonly number[]): PostStatement {
		const tag = proofType === WINDOW_TYPE ? drawTag.windowPost : drawTag.winningPost;
		const entropy = encodeCbor(addressBytes(parseAddress(`f0${miner}`)));
		const seed = Buffer.from(
			draw(tag, digestOf(beaconEntry(this.world.chain.seed, epoch).data), epoch, entropy),
			'hex',
		);
		seed[31] &= 0x3f;
		const sectors = numbers.map((number) => ({ number, commR: commROf(miner, number), updated: false }));
		return { proofType, miner, randomness: seed.toString('hex'), sectors } as PostStatement;
	}

	/** Stands in for `jsonServer` of the fakes that real sockets serve elsewhere. */
	protected serveAt(port: number) {
		return (handle) => {
			const answer = async (request) => {
				const { status, json, text, base64 } = await handle(JSON.parse(request.body.toString()), request);
				return { status, body: base64 === undefined ? (text ?? JSON.stringify(json)) : Buffer.from(base64, 'base64') };
			};
			this.world.web.bind(this, `0.0.0.0:${port}`, { answer });
			return { port, url: `http://${this.host}:${port}` };
		};
	}
}

function isValid(wanted: PostStatement, proof: Uint8Array | null): boolean {
	return proof !== null && Buffer.from(proof).equals(tagProof(wanted));
}
