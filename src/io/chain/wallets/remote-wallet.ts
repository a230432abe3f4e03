/**
 * Signs with a key in the full node's wallet. The full node is not trusted: it must return the same message with a
 * valid signature.
 */
import { parseAddress } from '../../../codec/chain/address.ts';
import { messageCid, signingBytes } from '../../../codec/chain/message.ts';
import type { Gas, Message, MinerCall, SignedMessage } from '../../../domain/chain/message.ts';
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import type { ActorId } from '../../../domain/ids.ts';
import type { Chain } from '../../../ports/chain.ts';
import type { Verifier } from '../../../ports/verifier.ts';
import type { SendingWallet } from '../../../ports/wallet.ts';
import { PostPolicy, type WalletOptions } from './post-policy.ts';

export interface RemoteWalletComponents {
	readonly chain: Pick<Chain, 'walletHas' | 'walletSignMessage' | 'pushMessage'>;
	readonly verifier: Pick<Verifier, 'verifySignature'>;
}

export class RemoteWallet implements SendingWallet {
	readonly #components: RemoteWalletComponents;
	readonly #policy: PostPolicy;

	constructor(components: RemoteWalletComponents, options: WalletOptions) {
		this.#components = components;
		this.#policy = new PostPolicy(options);
	}

	sender(miner: ActorId): string {
		return this.#policy.sender(miner);
	}

	async checkKey(miner: ActorId): Promise<void> {
		await this.#checkKey(this.sender(miner));
	}

	async sign(miner: ActorId, call: MinerCall, nonce: number, gas: Gas): Promise<SignedMessage> {
		const message = this.#policy.message(miner, call, nonce, gas);
		return this.#verify(message, await this.#signRemotely('walletSignMessage', message));
	}

	async send(miner: ActorId, call: MinerCall, gas: Gas): Promise<SignedMessage> {
		const message = this.#policy.message(miner, call, 0, gas);
		const signed = await this.#signRemotely('pushMessage', message);
		return this.#verify({ ...message, nonce: signed.message.nonce }, signed);
	}

	async #verify(message: Message, signed: SignedMessage): Promise<SignedMessage> {
		if (messageCid(signed.message) !== messageCid(message)) throw tampered('it signed a different message');
		const { protocol, payload } = parseAddress(message.from);
		// An f3 address signs with BLS, which is type 2. The others use secp256k1.
		const type = protocol === 3 ? 2 : 1;
		if (signed.signatureType !== type) throw tampered(`its signature has type ${signed.signatureType}, not ${type}`);
		const { verifier } = this.#components;
		const verification = await verifier.verifySignature(type, payload, signingBytes(message), signed.signature);
		if (!verification.ok) throw tampered('its signature does not verify');
		// Return our own message object rather than the identical one from the response.
		return { message, signatureType: type, signature: signed.signature };
	}

	async #signRemotely(method: 'walletSignMessage' | 'pushMessage', message: Message): Promise<SignedMessage> {
		try {
			return await this.#components.chain[method](message);
		} catch (error) {
			// A missing key is the usual cause, but the error text does not say so reliably.
			if (isPosterError(error, 'chain-rpc')) await this.#checkKey(message.from);
			throw error;
		}
	}

	async #checkKey(sender: string): Promise<void> {
		if (await this.#components.chain.walletHas(sender)) return;
		throw new PosterError('wallet-no-key', `the full node's wallet has no key for ${sender}`, {
			advice: 'Import the key into the full node. Or name a key file under [submitter], and run `poster-node reload`.',
			meta: { sender, step: 'import', target: sender },
		});
	}
}

function tampered(why: string): PosterError {
	return new PosterError('chain-bad-answer', `invalid response from the full node to a signing request: ${why}`, {
		advice: 'The node discarded the response. Check that chain.url points to your full node.',
	});
}
