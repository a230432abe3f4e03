/** sophon-messager, through which Damocles sends. Lines are of service/message_selector.go at commit 8254efe. */
import { type Daemon, FIL, type Message, type Signed } from '../daemon.ts';

/** `DefaultMaxFee` in service/shared_params_service.go:15. Damocles names no limit, so this one applies (:760-767). */
export const MESSAGER_MAX_FEE = (7n * FIL) / 100n;

export class Messager {
	readonly #daemon: Daemon;
	readonly #warn: (error: unknown) => void;
	readonly #unfilled = new Set<Message>();
	readonly #filled = new Set<Signed>();
	/** The next nonce of each sender, from its database. */
	readonly #nonces = new Map<string, number>();
	#round = Promise.resolve();

	constructor(daemon: Daemon, warn: (error: unknown) => void) {
		this.#daemon = daemon;
		this.#warn = warn;
	}

	add(message: Message): void {
		this.#unfilled.add(message);
	}

	/** It never gives up a message, and never raises the price of one that it has signed. */
	select(maxFee: bigint): void {
		this.#round = this.#round.then(async () => {
			for (const message of this.#unfilled) await this.#fill(message, maxFee).catch(this.#warn);
			// It pushes a message until any message has used its nonce (:537-553). The mpool refuses the repeats.
			for (const signed of this.#filled) {
				const { From, Nonce } = signed.Message;
				if ((await this.#daemon.account(From)).nonce > Nonce) this.#filled.delete(signed);
				else await this.#daemon.call('MpoolPush', signed).catch(() => undefined);
			}
		});
	}

	/** Only the chain raises its own count of nonces, and the mpool does not (:351-357, 433). It checks no balance. */
	async #fill(message: Message, maxFee: bigint): Promise<void> {
		const Nonce = Math.max(this.#nonces.get(message.From) ?? 0, (await this.#daemon.account(message.From)).nonce);
		this.#filled.add(await this.#daemon.sign(await this.#daemon.estimate({ ...message, Nonce }, { maxFee })));
		this.#nonces.set(message.From, Nonce + 1);
		this.#unfilled.delete(message);
	}
}
