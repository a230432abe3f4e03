/**
 * A miner program's process in the simulator: its faults, and the disks, chain and clock that it sees. Each subclass
 * connects one model of test/support/programs to them, and writes that program's config.
 *
 * A layout can give lotus-miner storage workers and PoSt workers, and Curio machines that each prove and store. These
 * parts fail and start one by one, and no program waits for them. Every program reads any good copy in its index.
 */

import assert from 'node:assert/strict';
import { raceSignal } from 'race-signal';
import { encodeCbor } from '../../../../src/codec/cbor.ts';
import { addressBytes, parseAddress } from '../../../../src/codec/chain/address.ts';
import { beaconEntry, digestOf, draw, drawTag } from '../../../../src/devnet/chain/randomness.ts';
import type { PostStatement } from '../../../../src/ports/verifier.ts';
import { tagProof } from '../../../support/fakes/tag-verifier.ts';
import type { Message } from '../../../support/programs/daemon.ts';
import { type Answer, type Partition, type Post, Site, type Window } from '../../../support/programs/site.ts';
import { commROf, type Disk, WINDOW_TYPE, WINNING_TYPE } from '../fakes/disk.ts';
import { ProcessClock } from '../fakes/time.ts';
import type { Process } from '../fakes/web.ts';
import type { DrawProofMs } from '../fakes/worker.ts';
import { isTakenOver, type MinerLayout } from '../layout.ts';
import type { Machine } from '../machine.ts';
import type { World } from '../world.ts';
import { SimDaemon } from './full-node.ts';
import { StoreIndex } from './store-index.ts';

/** A machine of Curio, or a lotus-worker. It fails and starts by itself. */
export interface Part extends Process {
	readonly name: string;
	readonly url: string;
	readonly isRunning: boolean;
	/** The paths that it serves. Undefined if it has mounted them all. */
	readonly stores: readonly string[] | undefined;
	start(): void;
	kill(): void;
}

export const START_MS = 1_000;
export const OWN_BLOCK_MS = 2_000;

export abstract class Caller extends Site implements Process {
	readonly world: World;
	readonly host: string;
	readonly miners: readonly MinerLayout[];
	readonly daemon: SimDaemon;
	clock: ProcessClock;
	isRunning = false;
	/** It runs, but its WindowPoSt does not. */
	isIdle = false;
	/** It proves, but hangs before it sends. */
	isMute = false;
	/**
	 * It never begins the partition with this index. lotus-miner and Damocles drop one from its batch if they can read none
	 * of its sectors (wdpost_run.go:382, poster/runner.go:322).
	 */
	lostPartition: number | undefined;
	/** Its own check fails for these sectors, although their files are whole. */
	skipped: readonly number[] = [];
	/** It can read the files whose permissions keep the mesh out. */
	ownsFiles = false;
	/** The time of a WindowPoSt in its own prover. */
	drawProofMs: DrawProofMs = () => this.world.layout.proveMs;
	/** Its limit for the fee of a message, in attoFIL. */
	abstract maxFee: bigint;
	/** The storage paths that it does not know. */
	readonly unlisted = new Set<string>();
	/** The storage paths that it lists, but cannot read. No probe shows this, and the mesh still reads them. */
	readonly unreadable = new Set<string>();
	/** The miners for which it has made a proof without the mesh, or read a sector that the mesh cannot reach. */
	readonly provedAlone = new Set<number>();
	protected readonly index: StoreIndex;
	/** It can have the mesh prove its blocks. */
	readonly sendsBlocks: boolean = true;

	constructor(world: World, host: string, miners: readonly MinerLayout[]) {
		super();
		this.world = world;
		this.host = host;
		this.miners = miners;
		this.daemon = new SimDaemon(world);
		this.index = new StoreIndex(world.layout);
	}

	/** The sections that its adapter needs. `all` are the callers of the layout. */
	abstract adapterConfig(all: readonly Caller[]): object;

	/** The keys of its [[miner_software]] entry that depend on the program. */
	protected abstract recordKeys(): object;

	/** Starts its servers and its timers. */
	protected abstract open(): Promise<void> | void;

	protected abstract onHead(): void;

	/** Whether it would look for the sector in this store. */
	protected abstract looksIn(store: Disk, miner: number, sector: number): boolean;

	get height(): number {
		return this.world.chain.height;
	}

	get parts(): readonly Part[] {
		return [];
	}

	part(name: string): Part {
		return this.parts.find((part) => part.name === name) ?? assert.fail(`no part ${name}`);
	}

	/** Its entry in [[miner_software]]. */
	record(): object {
		return { ...this.recordKeys(), miners: this.miners.map(({ id }) => `f0${id}`), full_nodes: [this.daemon.host.url] };
	}

	/** The prover that Curio and Damocles use if they have no adapter. */
	protected async proveAlone(wanted: PostStatement): Promise<Answer> {
		await this.clock.sleep(wanted.proofType === WINDOW_TYPE ? this.drawProofMs(this.clock) : OWN_BLOCK_MS);
		return { proof: tagProof(wanted), skipped: [] };
	}

	/** Undefined if it proves by itself. */
	get adapter(): Machine | undefined {
		return this.world.machines.find(({ layout }) => layout.hasAdapter);
	}

	/** The miners for which its WindowPoSt is on at first. From then on, only its own setting decides. */
	get enabledAtFirst(): number[] {
		return this.miners.flatMap((miner) => (isTakenOver(miner) ? [] : miner.id));
	}

	protected get stores(): Disk[] {
		return this.world.machines.flatMap(({ disks }) => disks).filter(({ path }) => !this.unlisted.has(path));
	}

	readonly warn = (error: unknown): void => this.world.logOf(this.host).warn({ error }, 'a partition failed');

	async start(): Promise<void> {
		const clock = new ProcessClock(this.world.time);
		this.clock = clock;
		this.isRunning = true;
		await this.open();
		const stop = this.world.chain.parts.node.onHeads(() => this.readHead());
		clock.ended.addEventListener('abort', stop);
	}

	protected readHead(): void {
		this.clock.after(0, () => {
			if (!this.isIdle && this.daemon.host.isFollowing) this.onHead();
		});
	}

	kill(): void {
		this.isRunning = false;
		this.clock.kill();
	}

	async restart(): Promise<void> {
		this.kill();
		await this.start();
	}

	canRead(miner: number, sector: number): boolean {
		if (this.skipped.includes(sector)) return false;
		const { machines, running, web, network } = this.world;
		const opens = (failure?: string): boolean => !failure || (this.ownsFiles && failure === 'unreadable');
		const holders = machines.filter(
			({ host, disks }) =>
				(host === this.host || !web.isBlocked(this.host, host)) &&
				disks
					.filter(({ path }) => !this.unlisted.has(path) && !this.unreadable.has(path))
					.some((disk) => opens(disk.failureOf(miner, sector)?.failure) && this.looksIn(disk, miner, sector)),
		);
		// Behind a split, no member reaches both the holder and the adapter.
		const isInMesh = (holder: Machine): boolean =>
			running.includes(holder) &&
			running.some(({ id }) => !network.isSilent(id, holder.id) && !network.isSilent(id, (this.adapter ?? holder).id));
		if (holders.length > 0 && !holders.some(isInMesh)) this.provedAlone.add(miner);
		return holders.length > 0;
	}

	/** The miner wins the next epoch. Resolves with whether its block is on the chain. */
	async mine(miner: number, sector: number): Promise<boolean> {
		const { chain, time, layout } = this.world;
		if (!this.isRunning || !this.daemon.host.isFollowing) return false;
		const height = chain.height + 1;
		const wanted = this.#statement(WINNING_TYPE, miner, height, [sector]);
		const late = new AbortController();
		new ProcessClock(time).after(layout.epochMs, () => late.abort());
		const { proof } = await raceSignal(this.prove(wanted), late.signal).catch(() => ({ proof: null }));
		if (chain.height >= height || !this.isValid(wanted, proof)) return false;
		await chain.call('Devnet.SetWinner', `f0${miner}`, height);
		return true;
	}

	windowsOf(miner: number): Window[] {
		const { deadlines } = this.miners.find(({ id }) => id === miner);
		return Object.keys(deadlines)
			.map((index) => ({ miner, info: this.world.chain.deadline(miner, Number(index)) }))
			.sort((a, b) => a.info.open - b.info.open);
	}

	partitionsOf({ miner, info }: Window): Partition[] {
		const { partitions } = this.world.chain.miner(miner).deadlines[info.index];
		return partitions.flatMap((_, index) => (index === this.lostPartition ? [] : { miner, info, index }));
	}

	dueSectors({ miner, info, index }: Partition): number[] {
		const { sectors, terminated, faults, recoveries } =
			this.world.chain.miner(miner).deadlines[info.index].partitions[index];
		return [...sectors.subtract(terminated).subtract(faults.subtract(recoveries))];
	}

	protected partitionSectors(miner: number): number {
		return this.world.chain.miner(miner).partitionSectors;
	}

	protected statementOf({ miner, info }: Window, sectors: readonly number[]): PostStatement {
		return this.#statement(WINDOW_TYPE, miner, info.challenge, sectors);
	}

	protected isValid(wanted: PostStatement, proof: Uint8Array | null): boolean {
		return proof !== null && Buffer.from(proof).equals(tagProof(wanted));
	}

	protected async messageOf(post: Post): Promise<Message> {
		while (this.isMute) await this.clock.sleep(this.world.layout.epochMs / 2);
		return this.daemon.messageOf(post);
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
