/** The full node of a caller. Its rules are those of the Lotus daemon, whichever program calls it. */
import { resolve } from '../../../src/devnet/actor/apply.ts';
import type { FullNodeHost } from '../../sim/whole/chain.ts';
import { submits } from '../../sim/whole/layout.ts';
import type { World } from '../../sim/whole/world.ts';

export const FIL = 10n ** 18n;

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

export class Daemon {
	/** Its remote wallet does not sign. */
	isLocked = false;
	readonly #world: World;

	constructor(world: World) {
		this.#world = world;
	}

	/** A test can also give it to the mesh, by its URL in a machine's `config`. */
	get host(): FullNodeHost {
		return this.#world.chain.fullNodes.at(-1);
	}

	call(method: string, ...params: readonly unknown[]) {
		return this.#world.chain.call(`Filecoin.${method}`, ...params);
	}

	/** The state after the head's messages. */
	account(address: string): { readonly key: string; readonly nonce: number; readonly balance: bigint } {
		return resolve(this.#world.chain.parts.node.chain.head.after, address);
	}

	/** The miner's addresses, as keys. */
	addressesOf(miner: number): { readonly owner: string; readonly worker: string; readonly control: string[] } {
		const { owner, worker, control } = this.#world.chain.miner(miner);
		const keyOf = (id: number): string => this.account(`f0${id}`).key;
		return { owner: keyOf(owner), worker: keyOf(worker), control: control.map(keyOf) };
	}

	/** Its wallet lacks the senders that were made for the mesh. */
	holds(key: string): boolean {
		const { chain, layout } = this.#world;
		return (
			chain.parts.node.holdsKey(key) && !layout.miners.some((one) => submits(one) && chain.senderOf(one.id) === key)
		);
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
		this.#requireKey(message.From);
		return await this.call('WalletSignMessage', message.From, message);
	}

	/** The full node assigns the nonce. */
	async pushMessage(message: Message, spec: SendSpec): Promise<void> {
		this.#requireKey(message.From);
		await this.call('MpoolPushMessage', ...withSpec(message, spec));
	}

	#requireKey(key: string): void {
		if (this.isLocked || !this.holds(key)) throw new Error(`the wallet cannot sign for ${key}`);
	}
}
