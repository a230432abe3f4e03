/**
 * Curio's WindowPoSt tasks with real proofs, after tasks/window at commit e0294b0f. Retries and fee replacement take
 * time, so they are modelled in the simulator instead (test/sim/whole/programs/curio.ts).
 */
import { join } from 'node:path';
import type { DevnetClient } from '../../../../../src/cli/demo/devnet-client.ts';
import { commROfSealedCid } from '../../../../../src/codec/chain/cid.ts';
import { encodeSubmitWindowedPoSt, minerMethod } from '../../../../../src/codec/chain/miner-params.ts';
import { bitfieldFromJson } from '../../../../../src/codec/chain/rle-plus.ts';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import { NativeChecker } from '../../../../../src/io/native/proving/checker.ts';
import { NativeProverSlot } from '../../../../../src/io/native/proving/prover.ts';
import type { PostStatement } from '../../../../../src/ports/verifier.ts';
import { nativeChild, proverChild } from '../../../native-fixtures.ts';
import { systemClock } from '../../../system-clock.ts';
import type { CurioMachine } from './machine.ts';
import type { CurioWallet } from './wallet.ts';

/** The `DomainSeparationTag` values of go-state-types. */
const CHALLENGE_SEED_TAG = 4;
const CHAIN_COMMIT_TAG = 9;
/** The defaults of `MaxWindowPoStGasFee` and `MaximizeFeeCap`. */
const SEND_SPEC = { MaxFee: `${5n * 10n ** 18n}`, MaximizeFeeCap: true };

export class WindowPost {
	readonly #chain: DevnetClient;
	readonly #wallet: CurioWallet;
	readonly #machines: readonly CurioMachine[];
	readonly #folder: string;
	/** `wdpost_partition_tasks`: Curio starts each partition once. */
	readonly #started = new Set<string>();
	/** The next nonce of each sender, from `message_sends`. */
	readonly #nonces = new Map<string, number>();

	constructor(chain: DevnetClient, wallet: CurioWallet, machines: readonly CurioMachine[], folder: string) {
		this.#chain = chain;
		this.#wallet = wallet;
		this.#machines = machines;
		this.#folder = folder;
	}

	/** Pushes one message per partition, and returns their number. Curio does not look at what has landed already. */
	async proveOpenDeadline(miner: number): Promise<number> {
		const deadline = await this.#call('StateMinerProvingDeadline', `f0${miner}`, null);
		const partitions = (await this.#call('StateMinerPartitions', `f0${miner}`, deadline.Index, null)) ?? [];
		let pushed = 0;
		for (const [index, partition] of partitions.entries()) {
			const task = [miner, deadline.Open, index].join();
			if (this.#started.has(task)) continue;
			this.#started.add(task);
			const due = bitfieldFromJson(partition.LiveSectors)
				.subtract(bitfieldFromJson(partition.FaultySectors))
				.union(bitfieldFromJson(partition.RecoveringSectors));
			const statement = await this.#statement(miner, deadline.Challenge, due);
			const vanilla = await this.#read(statement);
			if (vanilla.size === 0) continue;
			const ticket = await this.#draw('Tickets', CHAIN_COMMIT_TAG, deadline.Challenge, null);
			const params = encodeSubmitWindowedPoSt({
				deadline: deadline.Index,
				partitions: [{ index, skipped: due.subtract(Bitfield.of(vanilla.keys())) }],
				proofs: [{ type: statement.proofType, bytes: await this.#prove(statement, vanilla) }],
				commitEpoch: deadline.Challenge,
				commitRandomness: ticket.toString('hex'),
			});
			await this.#send(miner, params);
			pushed++;
		}
		return pushed;
	}

	async #statement(miner: number, challenge: number, due: Bitfield): Promise<PostStatement> {
		const info = await this.#call('StateMinerInfo', `f0${miner}`, null);
		const randomness = await this.#draw('Beacon', CHALLENGE_SEED_TAG, challenge, entropyOf(miner));
		randomness[31] &= 0x3f;
		const sectors = [];
		for (const number of due) {
			const { SealedCID, SectorKeyCID } = await this.#call('StateSectorGetInfo', `f0${miner}`, number, null);
			sectors.push({ number, commR: commROfSealedCid(SealedCID['/']), updated: Boolean(SectorKeyCID) });
		}
		return { proofType: info.WindowPoStProofType, miner, randomness: randomness.toString('hex'), sectors };
	}

	/** Returns the vanilla proofs by sector. A sector that no running machine can read is skipped (compute_do.go). */
	async #read(statement: PostStatement): Promise<Map<number, Uint8Array>> {
		const running = this.#machines.filter(({ isRunning }) => isRunning);
		const proofs = new Map<number, Uint8Array>();
		for (const sector of statement.sectors) {
			const reads = running.map((machine) => machine.readSector({ ...statement, sectors: [sector] }));
			const proof = await Promise.any(reads).catch(() => undefined);
			if (proof !== undefined) proofs.set(sector.number, proof);
		}
		return proofs;
	}

	async #prove(due: PostStatement, vanilla: ReadonlyMap<number, Uint8Array>): Promise<Uint8Array> {
		const statement = { ...due, sectors: due.sectors.filter(({ number }) => vanilla.has(number)) };
		const checker = new NativeChecker(await nativeChild('check'), systemClock);
		const worker = await proverChild(this.#chain.started.testParameters);
		const slot = new NativeProverSlot('curio', worker, systemClock);
		try {
			const session = await checker.begin(statement, join(this.#folder, `spool-${this.#started.size}`));
			for (const [sector, proof] of vanilla) await session.check(sector, proof);
			await session.finish();
			const result = await slot.prove(
				{ statement, spool: session.spool },
				() => undefined,
				new AbortController().signal,
			);
			return result.proof;
		} finally {
			await Promise.all([checker.close(), slot.close()]);
		}
	}

	/** Curio assigns the nonce itself, and has the full node sign (tasks/message/sender.go). */
	async #send(miner: number, params: Uint8Array): Promise<void> {
		const sender = await this.#wallet.pickSender(miner);
		const message = {
			Version: 0,
			To: `f0${miner}`,
			From: sender,
			Nonce: 0,
			Value: '0',
			GasLimit: 0,
			GasFeeCap: '0',
			GasPremium: '0',
			Method: minerMethod.submitWindowedPoSt,
			Params: Buffer.from(params).toString('base64'),
		};
		const estimated = await this.#call('GasEstimateMessageGas', message, SEND_SPEC, null);
		const nonce = Math.max(await this.#call('MpoolGetNonce', sender), this.#nonces.get(sender) ?? 0);
		await this.#call('MpoolPush', await this.#call('WalletSignMessage', sender, { ...estimated, Nonce: nonce }));
		this.#nonces.set(sender, nonce + 1);
	}

	async #draw(source: 'Beacon' | 'Tickets', tag: number, epoch: number, entropy: string | null): Promise<Buffer> {
		const head = await this.#call('ChainHead');
		return Buffer.from(await this.#call(`StateGetRandomnessFrom${source}`, tag, epoch, entropy, head.Cids), 'base64');
	}

	#call(method: string, ...params: unknown[]) {
		return this.#chain.call(`Filecoin.${method}`, params);
	}
}

/** The miner's ID address as a CBOR byte string, in base64: protocol 0, and then the ID as a varint. */
function entropyOf(miner: number): string {
	const address = [0];
	for (let rest = miner; rest > 0; rest >>= 7) address.push(rest < 0x80 ? rest : (rest & 0x7f) | 0x80);
	return Buffer.from([0x40 + address.length, ...address]).toString('base64');
}
