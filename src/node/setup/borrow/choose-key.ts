/**
 * Chooses the key of the full node's wallet with which the mesh sends a miner's proofs during a rescue.
 *
 * The miner software may use that key too, and a proof waits behind the key's pending messages. So the best key is an
 * idle control address with ample funds. lend.ts reads the candidates with `keysOf`, and passes them to `chooseKey`.
 */
import { minerAddress } from '../../../codec/chain/address.ts';
import { minerMethod } from '../../../codec/chain/miner-params.ts';
import type { TipSet } from '../../../domain/chain/chain.ts';
import { filText } from '../../../domain/chain/fees.ts';
import type { Message } from '../../../domain/chain/message.ts';
import { isPosterError } from '../../../domain/errors.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Chain } from '../../../ports/chain.ts';

/** A key that cannot pay for this many plain proofs is the last choice. */
const AMPLE_PROOFS = 100n;

export interface Key {
	/** The ID address (f0…) that the miner actor lists. `address` is the same account's f1 or f3 address. */
	readonly id: string;
	readonly address: string;
	readonly balance: bigint;
	/** The full node's wallet has the private key. */
	readonly isHeld: boolean;
	/** The miner software uses it for sealing or deals. */
	readonly isBusy: boolean;
}

/** The miner's control keys and its worker key. `reserved` are the addresses that lotus-miner keeps for other messages. */
export async function keysOf(chain: Chain, miner: ActorId, head: TipSet, reserved: readonly string[]): Promise<Key[]> {
	const { worker, controlAddresses } = await chain.minerInfo(miner, head.key);
	const keys: Key[] = [];
	for (const id of new Set([...controlAddresses, worker])) {
		// A control address can be a multisig or a contract.
		const address = await chain.accountKey(id, head.key).catch((error: unknown) => {
			if (!isPosterError(error, 'chain-rpc')) throw error;
			return id;
		});
		if (!/^f[13]/.test(address)) continue;
		const [{ balance }, isHeld] = await Promise.all([chain.actor(id, head.key), chain.walletHas(address)]);
		// A test network's addresses start with t instead of f.
		const isBusy = id === worker || reserved.some((one) => [id, address].includes(`f${one.slice(1)}`));
		keys.push({ id, address, balance, isHeld, isBusy });
	}
	return keys;
}

interface KeyFacts {
	readonly mpool: readonly Message[];
	/** The first free nonce of each key with pending messages, read after `mpool`. */
	readonly nextNonces: ReadonlyMap<string, number>;
	readonly baseFee: bigint;
	/** The senders of other miners. */
	readonly taken: ReadonlySet<string>;
}

/** The best key, or why each is unusable. */
export function chooseKey(
	miner: ActorId,
	keys: readonly Key[],
	{ mpool, nextNonces, baseFee, taken }: KeyFacts,
): { sender: string | null; reason: string } {
	const proofCost = BigInt(limits.postGas) * (baseFee + limits.postPremium);
	const pending = ({ address }: Key) => mpool.filter(({ from }) => from === address);
	const isProof = ({ to, method }: Message): boolean =>
		to === minerAddress(miner) && method === minerMethod.submitWindowedPoSt;
	const whyUnusable = (key: Key): string | undefined => {
		if (!key.isHeld) return "is not in the full node's wallet";
		if (taken.has(key.address)) return 'is already a sender';
		if (key.balance < proofCost) return `needs at least ${filText(proofCost)} FIL`;
		// The full node would queue a proof behind the gap, and the mesh fills none for a borrowed key.
		const freeNonce = nextNonces.get(key.address) ?? 0;
		if (pending(key).some(({ nonce }) => nonce > freeNonce))
			return `is blocked until a message takes its nonce ${freeNonce}`;
		const stuck = pending(key).find((message) => !isProof(message) && message.gasFeeCap < baseFee);
		return stuck && `is blocked until its message ${stuck.nonce} gets a fee cap above the base fee`;
	};
	// The first preference in which two keys differ decides. The third favors a key with a pending proof of this miner,
	// because only the same key can replace that proof. It would otherwise fail after ours, and still cost its gas.
	const preferences: readonly ((key: Key) => boolean | bigint)[] = [
		(key) => pending(key).every(isProof),
		(key) => key.balance >= AMPLE_PROOFS * proofCost,
		(key) => pending(key).some(isProof),
		(key) => !key.isBusy,
		(key) => key.balance,
	];
	const bestFirst = (a: Key, b: Key): number =>
		preferences.map((score) => Number(score(b)) - Number(score(a))).find(Boolean) ?? 0;
	const [best] = keys.filter((key) => whyUnusable(key) === undefined).sort(bestFirst);
	if (best !== undefined) return { sender: best.address, reason: `${best.id} has ${filText(best.balance)} FIL.` };
	return { sender: null, reason: keys.map((key) => `${key.id} ${whyUnusable(key)}.`).join(' ') };
}
