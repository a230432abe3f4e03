/**
 * The new machine's side of a join by invitation. It sends its id to the host, the member that created the ticket, and
 * gets back a roster that lists it. The host's side is in admission.ts.
 */
import { decodeCbor, encodeCbor } from '../../../codec/cbor.ts';
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Identity } from '../../../ports/identity.ts';
import { type SignedRoster, verifyRoster } from '../../base/membership/roster-file.ts';
import { programVersion } from '../../base/runtime/version.ts';
import { JoinResponse, joinStatement, type MeshSettings } from './messages.ts';
import { outdatedError, requireUnexpired, type Ticket, ticketDigest } from './ticket.ts';

export interface Welcome {
	readonly operator: NodeId;
	readonly roster: SignedRoster;
	readonly settings: MeshSettings;
}

export interface RedeemOptions {
	readonly identity: Identity;
	readonly slots: number;
	/** Tried before the addresses in the ticket. */
	readonly bootstrap: readonly string[];
	readonly clock: Clock;
	readonly signal: AbortSignal;
}

/** Idempotent for one identity. Rejects with `invite-unreachable`, `invite-revoked` or the host's refusal. */
export async function redeem(ticket: Ticket, options: RedeemOptions): Promise<Welcome> {
	const response = JoinResponse.parse(decodeCbor(await callHost(ticket, options), limits.inviteBytes, 'join response'));
	if ('code' in response) {
		throw new PosterError(response.code, `the inviting node refused: ${response.message}`, { advice: response.advice });
	}
	return {
		...response,
		roster: verifyRoster(response.roster, response.operator, options.identity, 'the inviting node'),
	};
}

async function callHost(
	ticket: Ticket,
	{ identity, slots, bootstrap, clock, signal }: RedeemOptions,
): Promise<Uint8Array> {
	// No other step of a setup needs libp2p, which loads slowly.
	const { callAsGuest } = await import('../../../io/libp2p/connections/guests.ts');
	const digest = ticketDigest(ticket);
	const signature = identity.sign(joinStatement(digest));
	const request = encodeCbor({ id: identity.id, digest, slots, signature, release: programVersion() });
	for (let attempt = 1; ; attempt++) {
		try {
			return await callAsGuest({ ...ticket, addresses: [...bootstrap, ...ticket.addresses] }, request, signal);
		} catch (error) {
			if (isPosterError(error, 'mesh-key-refused')) throw outdatedError(`\n  ${error.message}`);
			if (!isPosterError(error, 'mesh-unreachable')) throw error;
			requireUnexpired(ticket.expiresWallMs, clock.wallMs());
			if (attempt >= limits.joinTries) {
				const message = `the node that created the invitation does not answer\n  ${error.message}`;
				const advice =
					'Start that node or open its port, and run this command again. If it has another address, join with `poster-node start --bootstrap HOST:PORT --invite INVITATION` and the same machine flags.';
				throw new PosterError('invite-unreachable', message, { advice });
			}
		}
		await clock.sleep(limits.joinRetryMs, signal);
	}
}
