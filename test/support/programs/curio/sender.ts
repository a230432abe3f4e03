/** How Curio pays for a proof. Files are those of its tasks/ folder at commit e0294b0f. */
import { type Daemon, FIL, type Message, requiredFunds, type SendSpec } from '../daemon.ts';

/** `ReplaceStuckEpochs` in message/replacer.go:18. */
const STUCK_EPOCHS = 10;
/** `MessageReplaceMaxFee` in message/replace.go:31. No setting changes it. */
const REPLACE_MAX_FEE = FIL / 20n;
/** `MaxWindowPoStGasFee` and `MaximizeFeeCap` in deps/config/types.go:40,43. */
export const DEFAULT_FEES = { maxFee: 5n * FIL, maximizesCap: true };

export class CurioSender {
	/** The key addresses that a layer lists for other messages, as in `TerminateControl`. They send no proof. */
	readonly reserved = new Set<string>();
	readonly #daemon: Daemon;
	/** The messages that may be pending, with the height of their push. */
	readonly #sent = new Map<Message, number>();
	/** The next nonce of each sender, from `message_sends`. */
	readonly #nonces = new Map<string, number>();
	/** `message_send_locks`. */
	#lock: Promise<unknown> = Promise.resolve();

	constructor(daemon: Daemon) {
		this.#daemon = daemon;
	}

	/** It maximizes the cap only after it has picked the sender (message/sender.go:335-384). */
	async send(miner: number, call: Message, spec: SendSpec, height: number): Promise<void> {
		const daemon = this.#daemon;
		const message = await daemon.estimate(await this.#prepare(miner, call, spec.maxFee), spec);
		const { From } = message;
		if ((await daemon.account(From)).balance < requiredFunds(message)) throw new Error('mpool push: not enough funds');
		const pushed = this.#lock.then(async () => {
			// message/sender.go:183-200
			const Nonce = Math.max(await daemon.call('MpoolGetNonce', From), this.#nonces.get(From) ?? 0);
			await this.#push({ ...message, Nonce }, height);
			this.#nonces.set(From, Nonce + 1);
		});
		this.#lock = pushed.catch(() => undefined);
		await pushed;
	}

	/** message/replace.go:489-524 */
	async replaceStuck(height: number): Promise<void> {
		for (const [old, sentAt] of this.#sent) {
			if ((await this.#daemon.account(old.From)).nonce > old.Nonce) this.#sent.delete(old);
			if (!this.#sent.has(old) || height < sentAt + STUCK_EPOCHS) continue;
			const fresh = await this.#daemon.estimate(
				{ ...old, GasFeeCap: '0', GasPremium: '0' },
				{ maxFee: REPLACE_MAX_FEE },
			);
			const cap = BigInt(fresh.GasFeeCap);
			const premium = BigInt(fresh.GasPremium);
			if (BigInt(old.GasFeeCap) >= cap && BigInt(old.GasPremium) >= premium) continue;
			const bid = larger(premium, (BigInt(old.GasPremium) * 120n) / 100n + 1n);
			const replacement = { ...fresh, GasPremium: `${bid}`, GasFeeCap: `${larger(cap, bid)}` };
			if (requiredFunds(replacement) > REPLACE_MAX_FEE) continue;
			await this.#push(replacement, height);
			this.#sent.delete(old);
		}
	}

	/**
	 * The first address that can pay a frugal estimate sends (window/submit_task.go:278-320). The order is that of
	 * lib/multictladdr/multiaddresses.go:50-84, where the control addresses come from a map, in any order.
	 */
	async #prepare(miner: number, call: Message, maxFee: bigint): Promise<Message> {
		const daemon = this.#daemon;
		const { owner, worker, control } = await daemon.addressesOf(miner);
		const message = await daemon.estimate({ ...call, From: worker }, { maxFee });
		const frugal = requiredFunds(await daemon.priced(message, 5, 4));
		const free = control.filter((key) => key !== worker && key !== owner && !this.reserved.has(key));
		for (const From of [...free, worker, owner]) {
			if ((await daemon.account(From)).balance >= frugal && (await daemon.holds(From))) return { ...message, From };
		}
		return message;
	}

	async #push(message: Message, height: number): Promise<void> {
		await this.#daemon.call('MpoolPush', await this.#daemon.sign(message));
		this.#sent.set(message, height);
	}
}

const larger = (a: bigint, b: bigint): bigint => (a > b ? a : b);
