/** The periodic check of one full node. No call fails over, so a broken fallback shows before a deadline needs it. */
import { expected, isPosterError, PosterError } from '../../../domain/errors.ts';
import { ask } from '../calls/ask.ts';
import type { RpcEndpoint } from '../calls/rpc-endpoint.ts';
import type { Failover } from '../routing/failover.ts';
import { walletHas } from '../routing/key-holders.ts';
import { isUnreachable, mayBeRandom, missingPermission, staleTokenFile } from '../rpc/errors.ts';
import { checkNeededMethods, checkWantedMethods } from './method-check.ts';
import { NETWORK_NAME } from './network-check.ts';
import { permissionsOf } from './permissions.ts';

/** Keys that a periodic check looks up again in the wallet of each full node, if there are several. */
export const KEYS_PER_CHECK = 2;
/** The senders whose keys each full node's wallet held at the last look, oldest first. */
const foundKeys = new WeakMap<RpcEndpoint, Set<string>>();

interface Check {
	readonly failover: Pick<Failover, 'use'>;
	/** The permission that the token needs. */
	readonly permission: string;
	/** The addresses whose keys the wallet must have. */
	readonly senders: readonly string[];
	readonly signal: AbortSignal;
}

/**
 * Notes the result in the full node's record. Rejects with the reason why the full node does not answer, or with the
 * first fault that it finds:
 *
 *     chain-network      the full node serves another network
 *     chain-rpc          it is unfit, for example because it lacks a method that a deadline needs (`meta.methods`)
 *     chain-permission   the token is refused, or lacks the permission
 *     wallet-no-key      it cannot sign for one of the senders
 *     chain-token        the token in use works, but the one in its file does not
 *     chain-rpc          it serves, but is degraded or lacks a wanted method (`meta.optional`)
 */
export async function checkHealth(endpoint: RpcEndpoint, check: Check): Promise<void> {
	const { health } = endpoint;
	const finding = (await findFault(endpoint, check).catch(expected)) ?? undefined;
	health.noteCheck(finding);
	// A full node that fails at random passes some checks and fails others. Its record gives one steady reason for both.
	const error = finding === undefined || mayBeRandom(finding) ? (health.status.error ?? finding) : finding;
	if (error) throw error;
}

async function findFault(endpoint: RpcEndpoint, { failover, permission, senders, signal }: Check): Promise<void> {
	await failover.use(endpoint, () => checkNeededMethods(endpoint, permission, signal));
	// The calls above have already proved read permission.
	if (permission !== 'read') await checkToken(endpoint, permission, signal);
	await checkKeys(endpoint, senders, signal);
	// The operator may have saved a new token in the file.
	await endpoint
		.adoptToken((candidate) => checkToken(candidate, permission, signal))
		.catch((error: unknown) => {
			throw isPosterError(error) && !isUnreachable(error) ? staleTokenFile(error) : error;
		});
	// A method that seems to be missing from a degraded full node may only have been unlucky.
	if (endpoint.health.status.error === undefined) await checkWantedMethods(endpoint, permission, signal);
}

async function checkToken(endpoint: RpcEndpoint, needed: string, signal: AbortSignal): Promise<void> {
	// Any call proves read permission, and hosted providers may block AuthVerify.
	if (needed === 'read') await ask(endpoint, NETWORK_NAME, signal);
	else if (!(await permissionsOf(endpoint, needed, signal)).includes(needed)) {
		throw await endpoint.renewToken(missingPermission(`the token for ${endpoint.url}`, needed));
	}
}

/**
 * Checks that the wallet has each sender's key. A key that has not been found is looked up in every check. To save
 * calls, only `KEYS_PER_CHECK` of the others are: those that were confirmed longest ago, which come first in the set.
 */
async function checkKeys(endpoint: RpcEndpoint, senders: readonly string[], signal: AbortSignal): Promise<void> {
	const found = foundKeys.getOrInsert(endpoint, new Set());
	const unconfirmed = senders.filter((sender) => !found.has(sender));
	const oldestConfirmed = [...found].filter((sender) => senders.includes(sender)).slice(0, KEYS_PER_CHECK);
	for (const sender of [...unconfirmed, ...oldestConfirmed]) {
		found.delete(sender);
		if (!(await ask(endpoint, walletHas(sender), signal))) {
			throw new PosterError('wallet-no-key', `the wallet of ${endpoint.url} has no key for ${sender}`, {
				advice: 'Import the key into every full node, or name a key file under [submitter].',
				meta: { step: 'import', target: sender },
			});
		}
		found.add(sender);
	}
}
