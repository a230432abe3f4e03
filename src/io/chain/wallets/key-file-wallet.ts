/**
 * Signs with key files from `lotus wallet export`: hex-encoded JSON `{"Type","PrivateKey"}`. Signing runs on the event
 * loop, because it is rare and takes about 1 ms for secp256k1 and tens of milliseconds for BLS.
 */

import { join } from 'node:path';
import { z } from 'zod';
import { minerAddress } from '../../../codec/chain/address.ts';
import { signingBytes } from '../../../codec/chain/message.ts';
import { parseJson } from '../../../codec/json-read.ts';
import type { Gas, MinerCall, SignedMessage } from '../../../domain/chain/message.ts';
import { expected, PosterError } from '../../../domain/errors.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { decodeText } from '../../../input/values.ts';
import { mounts } from '../../../mounts/index.ts';
import type { Wallet } from '../../../ports/wallet.ts';
import { shellCommand } from '../../../text/shell.ts';
import { PostPolicy, type WalletOptions } from './post-policy.ts';
import { type SigningKey, signingKey } from './signing-key.ts';

const keyInfo = z.object({ Type: z.enum(['secp256k1', 'bls']), PrivateKey: z.base64() });

export class KeyFileWallet implements Wallet {
	readonly #policy: PostPolicy;
	readonly #paths: readonly string[];
	#keys: ReadonlyMap<string, SigningKey>;

	private constructor(policy: PostPolicy, paths: readonly string[], keys: ReadonlyMap<string, SigningKey>) {
		this.#policy = policy;
		this.#paths = paths;
		this.#keys = keys;
	}

	/** Each path is a key file or a directory of them. Rejects `wallet-key-mode` (others may read the file), `wallet-key-file` (missing or malformed). */
	static async open(paths: readonly string[], options: WalletOptions): Promise<KeyFileWallet> {
		const { keys, errors } = await readKeyFiles(paths);
		if (errors[0] !== undefined) throw errors[0];
		return new KeyFileWallet(new PostPolicy(options), paths, keys);
	}

	sender(miner: ActorId): string {
		return this.#policy.sender(miner);
	}

	async checkKey(miner: ActorId): Promise<void> {
		await this.#keyOf(this.sender(miner));
	}

	async sign(miner: ActorId, call: MinerCall, nonce: number, gas: Gas): Promise<SignedMessage> {
		const message = this.#policy.message(miner, call, nonce, gas);
		const key = await this.#keyOf(message.from);
		return { message, signatureType: key.signatureType, signature: key.sign(signingBytes(message)) };
	}

	/** Reads the files again if the key is missing, so that an operator can supply it without a restart. */
	async #keyOf(sender: string): Promise<SigningKey> {
		const known = this.#keys.get(sender);
		if (known !== undefined) return known;
		const { keys, errors, directory } = await readKeyFiles(this.#paths);
		this.#keys = new Map([...this.#keys, ...keys]);
		const key = this.#keys.get(sender);
		if (key !== undefined) return key;
		if (errors[0] !== undefined) throw errors[0];
		const file = directory === undefined ? 'FILE' : shellCommand([join(directory, `${sender}.key`)]);
		const name = directory === undefined ? ', name FILE under [submitter], and run `poster-node reload`' : '';
		const held = [...this.#keys.keys()].slice(0, limits.sectorsNamed).join(', ') || 'no address';
		throw new PosterError('wallet-no-key', `no key file holds the key of ${sender}`, {
			advice: `Export the key to ${file}, and run \`chmod 600 ${file}\`${name}. The configured files hold the keys of: ${held}`,
			meta: { sender, step: 'export', target: sender },
		});
	}
}

interface KeyFiles {
	/** By address. */
	readonly keys: ReadonlyMap<string, SigningKey>;
	/** One unusable file does not hide the keys of the others. */
	readonly errors: readonly PosterError[];
	/** One of the paths that is a directory. */
	readonly directory: string | undefined;
}

/** In a directory, only the files named `*.key` count. */
export async function readKeyFiles(paths: readonly string[]): Promise<KeyFiles> {
	const keys = new Map<string, SigningKey>();
	const errors: PosterError[] = [];
	let directory: string | undefined;
	for (const path of paths) {
		// Reading the path as a file reports why it cannot be listed.
		const names = await mounts.readdir(path).catch(() => undefined);
		if (names !== undefined) directory ??= path;
		const files = names?.filter((name) => /^[^.].*\.key$/.test(name)).map((name) => join(path, name)) ?? [path];
		for (const file of files.sort().slice(0, limits.walletFolderKeys)) {
			const key = await readKeyFile(file).catch(expected);
			if (key instanceof Error) errors.push(key);
			else keys.set(key.address, key);
		}
	}
	return { keys, errors, directory };
}

/** Rejects `wallet-key-mode`, `wallet-key-file`. */
export async function readKeyFile(path: string): Promise<SigningKey> {
	try {
		const { bytes, info } = await mounts.read(path, null, limits.keyFileBytes);
		const { mode, size } = info;
		if ((mode & 0o077) !== 0) throw badMode(path, mode);
		if (size > limits.keyFileBytes) throw malformed(path, `it is too large (${size} bytes)`);
		return parseKey(decodeText(bytes), path);
	} catch (cause) {
		if (cause instanceof PosterError) throw cause;
		throw malformed(path, 'it cannot be read', cause);
	}
}

/** Parser errors may quote the private key, so they are never kept as a cause. */
function parseKey(text: string, path: string): SigningKey {
	const hex = text.trim();
	if (!/^([0-9a-fA-F]{2})+$/.test(hex)) throw malformed(path, 'it is not hex');
	const json = parseJson(Buffer.from(hex, 'hex').toString('utf8'));
	if (json === undefined) throw malformed(path, 'it does not contain JSON');
	const parsed = keyInfo.safeParse(json);
	if (!parsed.success) throw malformed(path, 'it does not contain a secp256k1 or bls key');
	const { Type, PrivateKey } = parsed.data;
	const key = signingKey(Type, Buffer.from(PrivateKey, 'base64'));
	if (key === undefined) throw malformed(path, `its ${Type} key is not valid`);
	return key;
}

function badMode(path: string, mode: number): PosterError {
	const shown = (mode & 0o777).toString(8).padStart(4, '0');
	return new PosterError('wallet-key-mode', `${path} is accessible to other users (mode ${shown})`, {
		advice: shellCommand(['chmod', '600', path]),
		meta: { path, mode: shown },
	});
}

function malformed(path: string, why: string, cause?: unknown): PosterError {
	return new PosterError('wallet-key-file', `${path} is not usable as a key file: ${why}`, {
		cause,
		advice: 'Save the output of `wallet export` of Lotus, Venus or Forest in it, with mode 600.',
		meta: { path },
	});
}

/** Where `roster miner senders` puts the key that it creates. */
export function keyFileOf(folder: string, miner: ActorId): string {
	return join(folder, `${minerAddress(miner)}.key`);
}
