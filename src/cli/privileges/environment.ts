/**
 * Under sudo, a command starts as root and then becomes the node's user (index.ts). This file chooses the variables
 * that it keeps. Root's shell may have admin tokens, and every program that the node's config names would inherit them.
 */
import { readFile } from 'node:fs/promises';
import { parseEnv } from 'node:util';
import { expected } from '../../domain/errors.ts';
import { parseApiInfo, splitApiInfos } from '../../io/chain/rpc/endpoint-url.ts';
import { findUnit } from '../service/installed.ts';
import { environmentFile } from '../service/unit.ts';

/**
 * Any other variable could hold a secret. The lines are for the shell, the network, and the provers with their drivers.
 */
const HARMLESS = [
	/^(PATH|LD_LIBRARY_PATH|TERM|COLORTERM|COLUMNS|(NO|FORCE)_COLOR|LANG|LC_\w+|TZ)$/i,
	/^(IPFS_GATEWAY|NODE_EXTRA_CA_CERTS|SSL_CERT_(FILE|DIR)|(HTTPS?|NO)_PROXY)$/i,
	/^((POSTER|FIL_PROOFS|BELLMAN|BELLPERSON|CUDA|EC_GPU|OCL_ICD|RUST)_\w+|\w+_(NUM_THREADS|VISIBLE_DEVICES))$/i,
];

/** Of a variable such as FULLNODE_API_INFO, only the addresses stay. */
export function harmlessVariables(env: NodeJS.ProcessEnv): Record<string, string> {
	const entries = Object.entries(env).flatMap(([name, value = '']) => {
		const version = name.startsWith('FULLNODE') ? 'v1' : 'v0';
		if (name.endsWith('_API_INFO')) return [[name, addressesIn(value, version).join()]];
		return HARMLESS.some((names) => names.test(name)) ? [[name, value]] : [];
	});
	return Object.fromEntries(entries);
}

/** The variables that the home's service has anyway. */
export async function serviceVariables(home: string): Promise<NodeJS.Dict<string>> {
	const unit = await findUnit(home);
	if (unit === undefined) return {};
	return { ...unit.variables(), ...parseEnv(await readFile(environmentFile(unit.name), 'utf8').catch(() => '')) };
}

/** The addresses in API info, without their tokens. */
export function addressesIn(text: string, version: 'v0' | 'v1'): string[] {
	try {
		return splitApiInfos(text).map((info) => parseApiInfo(info, version).label);
	} catch (error) {
		expected(error);
		return [];
	}
}
