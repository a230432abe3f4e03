/** The new machine's side of a join without an invitation: it asks members until one's roster lists it. */

import { decodeCbor, encodeCbor } from '../../../codec/cbor.ts';
import { type MeshKey, meshKeyOf } from '../../../codec/mesh/mesh-key.ts';
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Ed25519Identity } from '../../../io/identity/ed25519.ts';
import type { Clock } from '../../../ports/clock.ts';
import { namedPeer } from '../../base/config/values/peer-address.ts';
import { verifyRoster } from '../../base/membership/roster-file.ts';
import { KeylessResponse } from './messages.ts';
import type { Welcome } from './redeem.ts';

/** Each attempt costs the member a handshake, so a machine that has waited for long asks less often. */
const PAUSE_GROWTH = 1.1;
const LONGEST_PAUSE_MS = 10_000;

export interface AwaitOptions {
	readonly identity: Ed25519Identity;
	/** Only addresses that name their peer are used, because this machine will believe whatever that peer sends. */
	readonly bootstrap: readonly string[];
	readonly clock: Pick<Clock, 'sleep'>;
	readonly signal: AbortSignal;
	/** Gets a sentence whenever a member's reason for the wait changes. */
	readonly onWait: (reason: string) => void;
}

type Answer =
	| { readonly kind: 'admitted'; readonly welcome: Welcome & MeshKey }
	| { readonly kind: 'wait' | 'older-release'; readonly reason: string };

/** Waits without a time limit. Rejects with the signal's reason, or `home-missing` if every member needs an invitation. */
export async function awaitAdmission(options: AwaitOptions): Promise<Welcome & MeshKey> {
	const { bootstrap, clock, signal, onWait } = options;
	const hosts = new Set(bootstrap.flatMap((address) => namedPeer(address) ?? []));
	const reasons = new Map<NodeId, string>();
	let pauseMs: number = limits.joinRetryMs;
	for (;;) {
		for (const host of hosts) {
			const answer = await ask(host, options);
			if (answer.kind === 'admitted') return answer.welcome;
			if (answer.kind === 'older-release') hosts.delete(host);
			if (reasons.get(host) !== answer.reason) onWait(answer.reason);
			reasons.set(host, answer.reason);
		}
		if (hosts.size === 0) throw needsInvitation();
		await clock.sleep(pauseMs, signal);
		pauseMs = Math.min(Math.round(pauseMs * PAUSE_GROWTH), LONGEST_PAUSE_MS);
	}
}

async function ask(host: NodeId, { identity, bootstrap, signal }: AwaitOptions): Promise<Answer> {
	// No other step of a setup needs libp2p, which loads slowly.
	const { callAsGuest } = await import('../../../io/libp2p/connections/guests.ts');
	const addresses = bootstrap.filter((address) => namedPeer(address) === host);
	const node = `The node at ${addresses[0]?.replace(`/p2p/${host}`, '')}`;
	let bytes: Uint8Array;
	try {
		bytes = await callAsGuest({ guestKey: identity.toProtobuf(), host, addresses }, encodeCbor({}), signal);
	} catch (error) {
		if (isPosterError(error, 'mesh-key-refused')) {
			return { kind: 'older-release', reason: `${node} runs an older release, or another program.` };
		}
		if (!isPosterError(error, 'mesh-unreachable')) throw error;
		const reason = error.meta['wasReached']
			? `${node} answers. Waiting to be admitted.`
			: `Cannot reach ${error.message}\nStill trying. Check the address, that its node runs, and that the port is open.`;
		return { kind: 'wait', reason };
	}
	const response = KeylessResponse.parse(decodeCbor(bytes, limits.inviteBytes, 'join response'));
	if ('code' in response) return { kind: 'wait', reason: `${node} reports: ${response.message}. Still trying.` };
	const { operator, settings } = response;
	const roster = verifyRoster(response.roster, operator, identity, 'the bootstrap node');
	return { kind: 'admitted', welcome: { operator, roster, settings, ...meshKeyOf(response) } };
}

function needsInvitation(): PosterError {
	return new PosterError('home-missing', 'this machine needs an invitation to join through that node', {
		advice:
			"Upgrade that node. Or run `poster-node roster invite --name NAME --roles ROLES` on the operator's machine, and repeat this command with --invite INVITATION.",
	});
}
