/**
 * The config can name a server of the miner software by an API info string, by `{ url, token_file }`, or by a variable
 * such as "$MINER_API_INFO". This file turns such entries into targets: the URL and token that an `RpcClient` needs. It
 * also reads the secret from which the tokens for Curio are made.
 */

import { ownValue } from '../../../../domain/collections/own-value.ts';
import { isPosterError, PosterError } from '../../../../domain/errors.ts';
import { limits } from '../../../../domain/limits.ts';
import { decodeText } from '../../../../input/values.ts';
import { parseApiInfo } from '../../../../io/chain/rpc/endpoint-url.ts';
import { existingPaths } from '../../../../io/native/storage/probe-storage.ts';
import { RpcClient, type RpcTarget } from '../../../../miner-protocols/rpc-client.ts';
import { minerPaths } from '../../../../miner-protocols/storage/store-paths.ts';
import { mounts } from '../../../../mounts/index.ts';
import { registerSecret } from '../../../../text/safe-text.ts';
import { readSecretFile } from '../../home/files.ts';
import { isSeparated } from '../../home/location.ts';
import { readToken } from '../load/token-file.ts';
import { ENV_REFERENCE, type EndpointEntry } from '../schema/adapters.ts';

/** Throws `config-invalid`. An address that is listed twice counts once. A full node needs `v1`. */
export function rpcTargets(
	option: string,
	entries: readonly EndpointEntry[],
	version: 'v0' | 'v1' = 'v0',
): RpcTarget[] {
	const targets = entries.map((given) => {
		const entry = typeof given === 'string' ? given : given.url;
		const variable = ENV_REFERENCE.exec(entry)?.[1];
		const text = variable === undefined ? entry : ownValue(process.env, variable);
		if (text === undefined || text === '') {
			const sudoHint = `. A command of root passes it on only once the service has it: run the command as ${process.env['USER']}, or \`sudo --preserve-env=${variable} poster-node service --install\` first`;
			throw invalid(option, `${variable} is not set in the node's environment${isSeparated() ? sudoHint : ''}`);
		}
		try {
			return parseApiInfo(text, version);
		} catch (error) {
			throw isPosterError(error) ? invalid(option, `${variable ?? 'an entry'} is not valid: ${error.message}`) : error;
		}
	});
	return [...new Map(targets.map((target) => [target.href, target])).values()];
}

/** Like `rpcTargets`, for servers that need a token. */
export function minerTargets(option: string, entries: readonly EndpointEntry[], fallbackToken?: string): RpcTarget[] {
	return rpcTargets(option, entries).map(({ href, label, token = fallbackToken }) => {
		if (token === undefined) throw invalid(option, `${label} has no token`);
		registerSecret(token);
		return { href, label, token };
	});
}

/** The paths of `storage.lotus_miner` that exist on this machine. Rejects `adapter-…`, or like `readToken`. */
export async function localMinerPaths(miner: {
	readonly url: string;
	readonly tokenFile?: string | undefined;
}): Promise<string[]> {
	const token = miner.tokenFile && (await readToken(miner.tokenFile));
	const targets = minerTargets('storage.lotus_miner', [miner.url], token);
	const paths = (await Promise.all(targets.map((target) => minerPaths(new RpcClient(target))))).flat();
	return existingPaths(paths);
}

/** Accepts the bare base64 value or the line from Curio's config. Rejects `config-path`, `key-mode`. */
export async function readClusterSecret(file: string | undefined): Promise<Uint8Array | undefined> {
	if (file === undefined) return undefined;
	const bytes = await readSecretFile(file, limits.keyFileBytes, mounts);
	const secret =
		bytes && /^(?:StorageRPCSecret\s*=\s*)?"?([A-Za-z0-9+/]{16,}={0,2})"?$/.exec(decodeText(bytes).trim())?.[1];
	if (secret !== undefined) return Buffer.from(secret, 'base64');
	// The path is not quoted, because it may be the secret itself.
	const problem = bytes ? 'contains no base64 secret' : 'does not exist';
	throw new PosterError('config-path', `storage.curio_secret_file ${problem}`, {
		advice: 'Save the StorageRPCSecret of the base layer in a file, and set this option to its path.',
	});
}

function expectedValue(option: string): string {
	if (option.startsWith('damocles')) return "the manager's address, such as /ip4/127.0.0.1/tcp/1789";
	if (option.startsWith('miner_software')) return "the server's address";
	return 'the output of `lotus-miner auth api-info --perm admin`';
}

function invalid(option: string, problem: string): PosterError {
	return new PosterError('config-invalid', `${option}: ${problem}`, {
		advice: `Set ${option}, or the variable that it names, to ${expectedValue(option)}.`,
	});
}
