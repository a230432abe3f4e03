/** An admin client of a running devnet: controls its clock, reads its statistics and sends disputes. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { minerAddress } from '../../codec/chain/address.ts';
import { messageToJson } from '../../codec/chain/lotus-json.ts';
import { encodeDisputeWindowedPoSt, minerMethod } from '../../codec/chain/miner-params.ts';
import { bitfieldFromJson } from '../../codec/chain/rle-plus.ts';
import type { StatisticsReport } from '../../devnet/statistics.ts';
import type { Bitfield } from '../../domain/bitfield.ts';
import type { Message } from '../../domain/chain/message.ts';
import { PosterError } from '../../domain/errors.ts';
import { type ActorId, attoFil, type DeadlineIndex } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import { bearer, parseRpcMessage, post, rpcCall } from '../../io/chain/rpc/json-rpc.ts';

/** Timeout of a call to the embedded chain. Waiting for a message takes several epochs. */
const DEMO_CALL_MS = 120_000;

/** What `poster-node devnet --json` prints. */
export interface ChainStarted {
	readonly url: string;
	/** URLs of all full nodes, including the first. */
	readonly urls: readonly string[];
	readonly dir: string;
	readonly testParameters: string;
	readonly faucet: string;
	readonly miners: readonly { readonly miner: string; readonly sender: string; readonly keyFile: string }[];
}

export interface Receipt {
	readonly exitCode: number;
	readonly height: number;
}

/** The outcome of disputing one deadline's proofs. */
export interface Disputes {
	readonly made: number;
	/** The proof verified. Other failures with the same exit code do not count. */
	readonly survived: number;
	/** The proof was invalid, and the miner was penalized. */
	readonly lost: number;
}

/** Covers any proof that the devnet supports. A block has room for several such messages. */
const GAS_LIMIT = 400_000_000;
const GAS_FEE_CAP = attoFil(200_000n);
const GAS_PREMIUM = attoFil(100_000n);

export class DevnetClient {
	readonly started: ChainStarted;
	/** The admin token. */
	readonly token: string;

	constructor(started: ChainStarted, token: string) {
		this.started = started;
		this.token = token;
	}

	static async open(started: ChainStarted): Promise<DevnetClient> {
		return new DevnetClient(started, (await readFile(join(started.dir, 'token-admin'), 'utf8')).trim());
	}

	/** Rejects with `demo-chain` and the full node's error text. */
	async call<T>(method: string, params: readonly unknown[] = []): Promise<T> {
		const request = { url: this.started.url, headers: bearer(this.token), json: rpcCall(method, params) };
		const posted = await post({ ...request, maxBytes: limits.chainBulkBytes }, AbortSignal.timeout(DEMO_CALL_MS));
		const response = parseRpcMessage(posted.body.toString());
		if (response !== undefined && !response.error) return response.result as T;
		const reason = response?.error?.message ?? `HTTP ${posted.status}`;
		throw new PosterError('demo-chain', `the embedded chain refused ${method}: ${reason}`, {
			advice: 'Run the command again. If the error repeats, report it with logs/chain.log.',
		});
	}

	stats(): Promise<StatisticsReport> {
		return this.call('Devnet.Stats');
	}

	async height(): Promise<number> {
		return (await this.call<{ Height: number }>('Filecoin.ChainHead')).Height;
	}

	/** Resolves once the head is at this height or above. */
	async until(height: number, signal?: AbortSignal): Promise<void> {
		while ((await this.height()) < height) await sleep(limits.demoPollMs, undefined, signal && { signal });
	}

	/**
	 * Disputes every proof. Receipts do not say why a dispute failed, so the outcome comes from the chain's statistics.
	 * No other dispute may run meanwhile.
	 */
	async disputeAll(miner: ActorId, deadline: DeadlineIndex): Promise<Disputes> {
		const { disputes: before } = await this.stats();
		const pushed = await this.pushDisputes(miner, deadline);
		await Promise.all(pushed.map((cid) => this.#receipt(cid)));
		const { disputes } = await this.stats();
		return { made: pushed.length, survived: disputes.survived - before.survived, lost: disputes.lost - before.lost };
	}

	/** Pushes one dispute to the mpool for each proof from the deadline's last close, and returns their CIDs. */
	async pushDisputes(miner: ActorId, deadline: DeadlineIndex): Promise<readonly unknown[]> {
		const params = [minerAddress(miner), null];
		const all = await this.call<readonly { DisputableProofCount: number }[]>('Filecoin.StateMinerDeadlines', params);
		const proofs = all[deadline]?.DisputableProofCount ?? 0;
		const pushed: unknown[] = [];
		for (let postIndex = 0; postIndex < proofs; postIndex++) {
			const dispute = encodeDisputeWindowedPoSt({ deadline, postIndex });
			pushed.push(await this.#push(this.started.faucet, miner, minerMethod.disputeWindowedPoSt, dispute));
		}
		return pushed;
	}

	/** Faulty sectors of the miner. */
	async faults(miner: ActorId): Promise<Bitfield> {
		return bitfieldFromJson(await this.call('Filecoin.StateMinerFaults', [minerAddress(miner), null]));
	}

	/** Signs in the devnet's wallet, pushes, and waits for the receipt. */
	async send(from: string, miner: ActorId, method: number, params: Uint8Array): Promise<Receipt> {
		return this.#receipt(await this.#push(from, miner, method, params));
	}

	/** Uses fixed gas, because estimation refuses a message that will fail, and these messages must land anyway. */
	async #push(from: string, miner: ActorId, method: number, params: Uint8Array): Promise<unknown> {
		const message: Message = {
			version: 0,
			to: minerAddress(miner),
			from,
			nonce: await this.call<number>('Filecoin.MpoolGetNonce', [from]),
			value: attoFil(0n),
			gasLimit: GAS_LIMIT,
			gasFeeCap: GAS_FEE_CAP,
			gasPremium: GAS_PREMIUM,
			method,
			params,
		};
		const signed = await this.call<unknown>('Filecoin.WalletSignMessage', [from, messageToJson(message)]);
		return this.call<unknown>('Filecoin.MpoolPush', [signed]);
	}

	async #receipt(cid: unknown): Promise<Receipt> {
		const params = [cid, 0, WHOLE_CHAIN, true];
		const found = await this.call<{ Receipt: { ExitCode: number }; Height: number }>('Filecoin.StateWaitMsg', params);
		return { exitCode: found.Receipt.ExitCode, height: found.Height };
	}
}

const WHOLE_CHAIN = -1;
