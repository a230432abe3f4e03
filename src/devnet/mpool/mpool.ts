/**
 * The mpool, indexed by sender and nonce. Nonce gaps are allowed. Rules and error texts follow Lotus
 * `chain/messagepool/messagepool.go` for local messages.
 */
import { encodeSignedMessage, signedMessageCid } from '../../codec/chain/message.ts';
import type { Message, SignedMessage } from '../../domain/chain/message.ts';
import { setBounded } from '../../domain/collections/bounded-map.ts';
import type { CidText } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import { resolve } from '../actor/apply.ts';
import { storageGas } from '../actor/gas.ts';
import { fil } from '../actor/monies.ts';
import type { Account, StateTree } from '../actor/state.ts';
import { BLOCK_GAS_LIMIT, MINIMUM_BASE_FEE } from '../chain/base-fee.ts';
import type { PendingMessage } from '../chain/chain.ts';
import type { TipSetNode } from '../chain/tipset.ts';
import { RpcError } from '../rpc-error.ts';

/** Messages remembered by CID, included or not. */
const DEVNET_SEEN_MESSAGES = 20_000;
/** A replacement must pay this percentage of the old premium, plus 1 attoFIL. */
const REPLACE_PERCENT = 110n;
const TOTAL_FILECOIN = 2_000_000_000n * 10n ** 18n;

export class MessagePool {
	readonly #bySender = new Map<string, Map<number, PendingMessage>>();
	/** Recently seen messages, for lookups by CID. The oldest are evicted. */
	readonly #seen: Map<CidText, SignedMessage>;

	/** Starts with a copy of the pending messages of `origin`, and shares its lookups by CID. */
	constructor(origin?: MessagePool) {
		this.#seen = origin === undefined ? new Map() : origin.#seen;
		if (origin === undefined) return;
		for (const [sender, messages] of origin.#bySender) this.#bySender.set(sender, new Map(messages));
	}

	get size(): number {
		let size = 0;
		for (const messages of this.#bySender.values()) size += messages.size;
		return size;
	}

	/** Pending messages of one sender, or of all, in order of nonce. */
	pending(sender?: string): readonly PendingMessage[] {
		if (sender !== undefined) return byNonce(this.#bySender.get(sender));
		return [...this.#bySender.values()].flatMap(byNonce);
	}

	/** Next nonce without a gap, counting from the nonce of the state. */
	nextNonce(account: Account): number {
		const messages = this.#bySender.get(account.key);
		let { nonce } = account;
		while (messages?.has(nonce) === true) nonce++;
		return nonce;
	}

	known(cid: CidText): SignedMessage | undefined {
		return this.#seen.get(cid);
	}

	/** Checks that need no state; throws `RpcError`. */
	static check(signed: SignedMessage): void {
		const { message } = signed;
		const bytes = encodeSignedMessage(signed).length;
		if (bytes > limits.messageBytes) throw new RpcError(`mpool message too large (${bytes}B): message too big`);
		const invalid = (why: string): RpcError => new RpcError(`message not valid for block inclusion: ${why}`);
		if (message.value > TOTAL_FILECOIN) throw invalid("'Value' field cannot be greater than total filecoin supply");
		if (message.gasPremium > message.gasFeeCap) throw invalid("'GasFeeCap' less than 'GasPremium'");
		if (message.gasLimit > BLOCK_GAS_LIMIT) {
			throw invalid(
				`'GasLimit' field cannot be greater than a block's gas limit (${message.gasLimit} > ${BLOCK_GAS_LIMIT})`,
			);
		}
		if (message.gasLimit === 0) throw invalid("'GasLimit' field 0 must be positive");
		if (message.gasFeeCap < MINIMUM_BASE_FEE) throw new RpcError('gas fee cap too low');
	}

	/**
	 * Adds a message that passed `check` and signature verification. `world` is the state after the head. Throws
	 * `RpcError`.
	 */
	add(signed: SignedMessage, world: StateTree): CidText {
		const { message } = signed;
		const account = loadSender(world, message.from);
		if (message.nonce < account.nonce) {
			throw new RpcError(`minimum expected nonce is ${account.nonce}, got ${message.nonce}: message nonce too low`);
		}
		const messages = this.#bySender.get(account.key) ?? new Map<number, PendingMessage>();
		const cid = signedMessageCid(signed);
		checkStorageGas(message);
		checkFunds(messages, message, account);
		checkReplacement(messages, signed, cid);
		messages.set(message.nonce, { signed, cid });
		this.#bySender.set(account.key, messages);
		setBounded(this.#seen, cid, signed, DEVNET_SEEN_MESSAGES);
		return cid;
	}

	/** Removes all messages whose nonce the tipset has used. */
	applied(node: TipSetNode): void {
		for (const { signed } of node.executed) {
			const account = resolve(node.after, signed.message.from) as Account;
			const messages = this.#bySender.get(account.key);
			for (const nonce of messages?.keys() ?? []) if (nonce < account.nonce) messages?.delete(nonce);
			if (messages?.size === 0) this.#bySender.delete(account.key);
		}
	}

	/** Returns a reverted tipset's messages to the mpool, unless another message has their nonce. */
	reverted(node: TipSetNode): void {
		for (const { signed, cid } of node.executed) {
			const { key } = resolve(node.after, signed.message.from) as Account;
			const messages = this.#bySender.getOrInsert(key, new Map());
			if (!messages.has(signed.message.nonce)) messages.set(signed.message.nonce, { signed, cid });
		}
	}

	/** Removes a pending message. Returns false if there is none with that CID. */
	drop(cid: CidText): boolean {
		for (const [key, messages] of this.#bySender) {
			for (const [nonce, pooled] of messages) {
				if (pooled.cid !== cid) continue;
				messages.delete(nonce);
				if (messages.size === 0) this.#bySender.delete(key);
				return true;
			}
		}
		return false;
	}
}

/** Throws `RpcError`. */
export function loadSender(world: StateTree, address: string): Account {
	const account = resolve(world, address);
	if (account === undefined) throw new RpcError(`resolution lookup failed (${address}): actor not found`);
	return account;
}

function byNonce(messages: ReadonlyMap<number, PendingMessage> | undefined): readonly PendingMessage[] {
	return [...(messages?.values() ?? [])].sort((a, b) => a.signed.message.nonce - b.signed.message.nonce);
}

function checkReplacement(
	messages: ReadonlyMap<number, PendingMessage>,
	{ message }: SignedMessage,
	cid: CidText,
): void {
	const existing = messages.get(message.nonce);
	const where = `failed to add locked: message from ${message.from} with nonce ${message.nonce} already in mpool`;
	if (existing === undefined) {
		if (messages.size >= limits.devnetPendingPerSender) {
			throw new RpcError('failed to add locked: too many pending messages for actor');
		}
		return;
	}
	if (existing.cid === cid) throw new RpcError(`${where}: message with nonce already exists`);
	const least = (existing.signed.message.gasPremium * REPLACE_PERCENT) / 100n + 1n;
	if (message.gasPremium < least) {
		throw new RpcError(
			`${where}, increase GasPremium to ${least} from ${message.gasPremium} to trigger replace by fee: replace by fee has too low GasPremium`,
		);
	}
}

function checkStorageGas(message: Message): void {
	const minGas = storageGas(message);
	if (message.gasLimit >= minGas) return;
	throw new RpcError(
		`verify msg failed: message will not be included in a block: 'GasLimit' field cannot be less than the cost of storing a message on chain ${message.gasLimit} < ${minGas}`,
	);
}

function checkFunds(messages: ReadonlyMap<number, PendingMessage>, message: Message, { balance }: Account): void {
	const amount = (atto: bigint): string => `${fil(atto).replace(/\.0$/, '')} FIL`;
	const refusal = (what: string, required: bigint, cause: string): RpcError =>
		new RpcError(
			`failed to check balance: ${what} (required: ${amount(required)}, balance: ${amount(balance)}): ${cause}`,
		);
	let required = requiredFunds(message);
	if (required > balance) throw refusal('not enough funds', required, 'not enough funds to execute transaction');
	for (const { signed } of messages.values()) {
		if (signed.message.nonce !== message.nonce) required += requiredFunds(signed.message);
	}
	if (required > balance) throw refusal('not enough funds including pending messages', required, 'validation failure');
}

/** The maximum fee. The mpool does not reserve the value, so a transfer above the balance fails on chain. */
export function requiredFunds({ gasLimit, gasFeeCap }: Message): bigint {
	return BigInt(gasLimit) * gasFeeCap;
}
