/** Gives Curio's tasks the embedded chain, real sectors and a real prover. */
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { commROfSealedCid } from '../../../../../src/codec/chain/cid.ts';
import { bitfieldFromJson } from '../../../../../src/codec/chain/rle-plus.ts';
import { NativeChecker } from '../../../../../src/io/native/proving/checker.ts';
import { NativeProverSlot } from '../../../../../src/io/native/proving/prover.ts';
import type { PostStatement } from '../../../../../src/ports/verifier.ts';
import { nativeChild, proverChild } from '../../../native-fixtures.ts';
import { systemClock } from '../../../system-clock.ts';
import { until } from '../../../until.ts';
import { type Answer, type Partition, type Post, Site, type Window } from '../../site.ts';
import { CurioSender, DEFAULT_FEES } from '../sender.ts';
import { CurioWindowPost } from '../window-post.ts';
import type { CurioMachine } from './machine.ts';
import type { CurioWallet } from './wallet.ts';

/** A `DomainSeparationTag` of go-state-types. */
const CHALLENGE_SEED_TAG = 4;

export class RealSite extends Site {
	readonly clock = systemClock;
	readonly warn = console.error;
	readonly sender: CurioSender;
	height = 0;
	readonly #parts: { wallet: CurioWallet; machines: readonly CurioMachine[]; folder: string; params: string };
	readonly #tasks: CurioWindowPost;
	/** What was read at the start of `proveOpenDeadline`. `due` has the sectors of each partition. */
	#open: Window & { due: number[][]; statement: PostStatement; vanilla: Map<number, Uint8Array> };
	#pushed = 0;

	constructor(wallet: CurioWallet, machines: readonly CurioMachine[], folder: string, params: string) {
		super();
		this.#parts = { wallet, machines, folder, params };
		this.sender = new CurioSender(wallet);
		this.#tasks = new CurioWindowPost(this, machines);
	}

	/** Returns the number of pushed messages. */
	async proveOpenDeadline(miner: number): Promise<number> {
		await this.#readDeadline(miner);
		this.#pushed = 0;
		// One head starts the proofs, and the next their messages.
		for (const step of ['proven', 'sent']) {
			this.#tasks.onHead(miner);
			await until(`Curio has ${step} its partitions`, () => this.#tasks.isIdle, 600_000, 100);
		}
		return this.#pushed;
	}

	windowsOf = (): Window[] => [this.#open];
	partitionsOf = (window: Window): Partition[] => this.#open.due.map((_, index) => ({ ...window, index }));
	dueSectors = ({ index }: Partition): number[] => this.#open.due[index];
	canRead = (_miner: number, sector: number): boolean => this.#open.vanilla.has(sector);
	protected partitionSectors = (): number => Infinity;
	/** A test disputes the proofs on chain instead. */
	protected isValid = (): boolean => true;

	async send(post: Post): Promise<void> {
		await this.sender.send(post.miner, await this.#parts.wallet.messageOf(post), DEFAULT_FEES, this.height);
		this.#pushed++;
	}

	protected statementOf(_window: Window, sectors: readonly number[]): PostStatement {
		const { statement } = this.#open;
		return { ...statement, sectors: statement.sectors.filter(({ number }) => sectors.includes(number)) };
	}

	protected async prove(statement: PostStatement): Promise<Answer> {
		const checker = new NativeChecker(await nativeChild('check'), systemClock);
		const slot = new NativeProverSlot('curio', await proverChild(this.#parts.params), systemClock);
		try {
			const session = await checker.begin(statement, join(this.#parts.folder, `spool-${randomUUID()}`));
			for (const { number } of statement.sectors) await session.check(number, this.#open.vanilla.get(number));
			await session.finish();
			const { signal } = new AbortController();
			const { proof } = await slot.prove({ statement, spool: session.spool }, () => undefined, signal);
			return { proof, skipped: [] };
		} finally {
			await Promise.all([checker.close(), slot.close()]);
		}
	}

	async #readDeadline(miner: number): Promise<void> {
		const { wallet } = this.#parts;
		const state = (method: string, ...params: unknown[]) => wallet.call(method, `f0${miner}`, ...params, null);
		const { CurrentEpoch, PeriodStart, Index, Challenge, Open, Close } = await state('StateMinerProvingDeadline');
		const due = ((await state('StateMinerPartitions', Index)) ?? []).map((partition) => [
			...bitfieldFromJson(partition.LiveSectors)
				.subtract(bitfieldFromJson(partition.FaultySectors))
				.union(bitfieldFromJson(partition.RecoveringSectors)),
		]);
		const { WindowPoStProofType: proofType } = await state('StateMinerInfo');
		const randomness = await wallet.draw('Beacon', CHALLENGE_SEED_TAG, Challenge, entropyOf(miner));
		randomness[31] &= 0x3f;
		const sectors = [];
		for (const number of due.flat()) {
			const { SealedCID, SectorKeyCID } = await state('StateSectorGetInfo', number);
			sectors.push({ number, commR: commROfSealedCid(SealedCID['/']), updated: Boolean(SectorKeyCID) });
		}
		const statement = { proofType, miner, randomness: randomness.toString('hex'), sectors };
		const info = { periodStart: PeriodStart, index: Index, challenge: Challenge, open: Open, close: Close };
		this.height = CurrentEpoch;
		this.#open = { miner, info, due, statement, vanilla: await this.#read(statement) };
	}

	/** Returns the vanilla proofs of the sectors that a running machine can read. */
	async #read(statement: PostStatement): Promise<Map<number, Uint8Array>> {
		const running = this.#parts.machines.filter(({ isUp }) => isUp);
		const proofs = new Map<number, Uint8Array>();
		for (const sector of statement.sectors) {
			const reads = running.map((machine) => machine.readSector({ ...statement, sectors: [sector] }));
			const proof = await Promise.any(reads).catch(() => undefined);
			if (proof !== undefined) proofs.set(sector.number, proof);
		}
		return proofs;
	}
}

/** The miner's ID address as a CBOR byte string, in base64: protocol 0, and then the ID as a varint. */
function entropyOf(miner: number): string {
	const address = [0];
	for (let rest = miner; rest > 0; rest >>= 7) address.push(rest < 0x80 ? rest : (rest & 0x7f) | 0x80);
	return Buffer.from([0x40 + address.length, ...address]).toString('base64');
}
