/** The full node of a caller. Its rules are those of the Lotus daemon, whichever program calls it. */
import { encodeSubmitWindowedPoSt, minerMethod } from '../../../src/codec/chain/miner-params.ts';
import type { Post } from './site.ts';

export const FIL = 10n ** 18n;
/** A `DomainSeparationTag` of go-state-types. */
const CHAIN_COMMIT_TAG = 9;
const NO_GAS = { Version: 0, Nonce: 0, Value: '0', GasLimit: 0, GasFeeCap: '0', GasPremium: '0' };

export type Account = { readonly key: string; readonly nonce: number; readonly balance: bigint };
export type Addresses = { readonly owner: string; readonly worker: string; readonly control: string[] };

export interface Message {
	readonly From?: string;
	readonly To: string;
	readonly Method: number;
	readonly Params: string;
	readonly Nonce: number;
	readonly GasLimit: number;
	readonly GasFeeCap: string;
	readonly GasPremium: string;
}

export interface Signed {
	readonly Message: Message;
}

export interface SendSpec {
	readonly maxFee: bigint;
	readonly maximizesCap?: boolean;
}

export const requiredFunds = ({ GasFeeCap, GasLimit }: Message): bigint => BigInt(GasFeeCap) * BigInt(GasLimit);

/** `MaximizeFeeCap` (chain/messagepool/messagepool.go:239). The embedded chain lowers this cap to the limit. */
const withSpec = (message: Message, { maxFee, maximizesCap }: SendSpec): [Message, object] => [
	maximizesCap ? { ...message, GasFeeCap: `${maxFee}` } : message,
	{ MaxFee: `${maxFee}` },
];

export abstract class Daemon {
	/** Its remote wallet does not sign. */
	isLocked = false;

	abstract call(method: string, ...params: readonly unknown[]);
	abstract account(address: string): Account | Promise<Account>;
	/** The miner's addresses, as keys. */
	abstract addressesOf(miner: number): Addresses | Promise<Addresses>;
	/** Whether its wallet has the key. */
	abstract holds(key: string): boolean | Promise<boolean>;

	async draw(source: 'Beacon' | 'Tickets', tag: number, epoch: number, entropy: string | null): Promise<Buffer> {
		const { Cids } = await this.call('ChainHead');
		return Buffer.from(await this.call(`StateGetRandomnessFrom${source}`, tag, epoch, entropy, Cids), 'base64');
	}

	/** SubmitWindowedPoSt without a sender, a nonce or gas. */
	async messageOf({ miner, info, partitions, proofType, proof }: Post): Promise<Message> {
		const ticket = await this.draw('Tickets', CHAIN_COMMIT_TAG, info.challenge, null);
		const commit = { commitEpoch: info.challenge, commitRandomness: ticket.toString('hex') };
		const proofs = [{ type: proofType, bytes: proof }];
		const params = encodeSubmitWindowedPoSt({ deadline: info.index, partitions, proofs, ...commit });
		const Method = minerMethod.submitWindowedPoSt;
		return { ...NO_GAS, To: `f0${miner}`, Method, Params: Buffer.from(params).toString('base64') };
	}

	estimate(message: Message, spec: SendSpec): Promise<Message> {
		return this.call('GasEstimateMessageGas', ...withSpec(message, spec), null);
	}

	/** The message with the premium for landing within `epochs`, and a cap that outlasts `tipSets` full tipsets. */
	async priced(message: Message, epochs: number, tipSets: number): Promise<Message> {
		const GasPremium = await this.call('GasEstimateGasPremium', epochs, message.From, message.GasLimit, null);
		const GasFeeCap = await this.call('GasEstimateFeeCap', { ...message, GasPremium }, tipSets, null);
		return { ...message, GasPremium, GasFeeCap };
	}

	async sign(message: Message): Promise<Signed> {
		await this.#requireKey(message.From);
		return await this.call('WalletSignMessage', message.From, message);
	}

	/** The full node assigns the nonce. */
	async pushMessage(message: Message, spec: SendSpec): Promise<void> {
		await this.#requireKey(message.From);
		await this.call('MpoolPushMessage', ...withSpec(message, spec));
	}

	async #requireKey(key: string): Promise<void> {
		if (this.isLocked || !(await this.holds(key))) throw new Error(`the wallet cannot sign for ${key}`);
	}
}
