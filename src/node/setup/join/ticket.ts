/** A ticket is the text of a one-step invitation: a prefix, then CBOR and its digest in base64url. It is secret. */
import { createHash } from 'node:crypto';
import { z } from 'zod';
import { decodeCbor, encodeCbor } from '../../../codec/cbor.ts';
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import { nodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { ROLES } from '../../../domain/roster.ts';
import { bytes } from '../../base/messaging/bounds.ts';

const PREFIX = 'poster-invite.';
const DIGEST_BYTES = 16;

export const REINVITE =
	"On the operator's machine, create a new one: poster-node roster invite --name NAME --roles ROLES";

const TicketShape = z.object({
	/** Identifies the invitation. It never becomes the member's key. */
	guestKey: bytes,
	meshKey: bytes,
	/** Both are absent until the first rotation. After it, only the operator's id shows which mesh the key belongs to. */
	keyGeneration: z.int().min(1).optional(),
	operator: z.string().optional(),
	/** The node that created the invitation. Only it can redeem it. */
	host: z.string().transform(nodeId),
	addresses: z.array(z.string()).max(limits.inviteAddresses).readonly(),
	/** These copies let the new machine check its flags first. The host uses its own record. */
	roles: z.array(z.enum(ROLES)).readonly(),
	expiresWallMs: z.int(),
});
export type Ticket = z.infer<typeof TicketShape>;

export function isTicket(text: string): boolean {
	return text.trimStart().startsWith(PREFIX);
}

export function ticketDigest(ticket: Ticket): string {
	return createHash('sha256').update(encodeCbor(ticket)).digest().toString('hex', 0, DIGEST_BYTES);
}

export function encodeTicket(ticket: Ticket): string {
	return PREFIX + Buffer.concat([encodeCbor(ticket), Buffer.from(ticketDigest(ticket), 'hex')]).toString('base64url');
}

/** Ignores the line breaks that a terminal or mail program adds. Throws `invite-altered`. */
export function decodeTicket(text: string): Ticket {
	const joined = text.replace(/\s/g, '');
	const payload = Buffer.from(joined.slice(PREFIX.length), 'base64url').subarray(0, -DIGEST_BYTES);
	try {
		const ticket = TicketShape.safeParse(decodeCbor(payload, limits.inviteBytes, 'invitation')).data;
		if (ticket !== undefined && encodeTicket(ticket) === joined) return ticket;
	} catch (error) {
		if (!isPosterError(error, 'bad-cbor')) throw error;
	}
	throw alteredError();
}

export function alteredError(): PosterError {
	return new PosterError('invite-altered', 'the invitation is incomplete or was altered', {
		advice: `Copy all of it again. It starts with "${PREFIX}".`,
	});
}

export function outdatedError(detail = ''): PosterError {
	return new PosterError('invite-revoked', `the invitation is older than the current mesh key${detail}`, {
		advice: `\`roster rotate-key\` revokes all unused invitations. ${REINVITE}`,
	});
}

export function requireUnexpired(expiresWallMs: number, nowWallMs: number, advice = REINVITE): void {
	if (nowWallMs < expiresWallMs) return;
	throw new PosterError('invite-expired', `the invitation expired at ${new Date(expiresWallMs).toISOString()}`, {
		advice,
	});
}
