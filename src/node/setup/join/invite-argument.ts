/** Reads the value of --invite or --join: a ticket, or a file with a ticket or a manual invitation. */
import { existsSync } from 'node:fs';
import { limits } from '../../../domain/limits.ts';
import { decodeText, unquote } from '../../../input/values.ts';
import { parsePath } from '../../base/config/values/paths.ts';
import { readSmallFile } from '../../base/home/files.ts';
import { type Invite, readInvite } from '../../base/membership/invite.ts';
import { decodeTicket, isTicket, type Ticket } from './ticket.ts';

/** Rejects `invite-altered`, or like `readInvite`. */
export async function readInviteArgument(argument: string): Promise<Ticket | Invite> {
	const given = unquote(argument);
	// A ticket that has lost its prefix must not appear in a message as a file name.
	const looksLikeTicket = /^(poster-invite\.[^/]{16}|[^/]{100})/.test(given);
	if (looksLikeTicket && !existsSync(given)) return decodeTicket(given);
	const file = parsePath(given);
	// A redirected or mounted ticket is rarely private. Refusing it would only keep it usable for longer.
	const text = unquote(decodeText((await readSmallFile(file, limits.inviteBytes)) ?? new Uint8Array()));
	return isTicket(text) ? decodeTicket(text) : readInvite(file);
}
