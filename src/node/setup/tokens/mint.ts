/** Has a full node create a weaker token. The node's own process never does this, so it never sees the stronger one. */

import { z } from 'zod';
import { parseJson, readBytes } from '../../../codec/json-read.ts';
import { isStronger, PERMISSIONS, type Permission } from '../../../io/chain/checks/permissions.ts';
import { parseApiInfo, parseToken } from '../../../io/chain/rpc/endpoint-url.ts';
import { readToken } from '../../base/config/load/token-file.ts';
import type { Endpoint } from '../../programs/common/findings.ts';
import { connectFullNode } from '../discovery/probes.ts';

const Claims = z.object({ Allow: z.array(z.string()) });
const SophonClaims = z.object({ perm: z.string() });
const VenusOwnClaims = z.object({ name: z.literal('defaultLocalToken') });

/** Rejects like `readToken`. */
export async function tokenOf({ url, tokenFile }: Endpoint): Promise<string | undefined> {
	return tokenFile === undefined ? parseApiInfo(url).token : readToken(tokenFile);
}

/** The permissions that a token of Lotus or Forest lists, whether it is valid or not. Undefined for any other token. */
export function claimedPermissions(token: string): readonly string[] | undefined {
	return Claims.safeParse(payloadOf(token)).data?.Allow;
}

/** Knows the tokens of Lotus, Forest and Sophon. Any other, such as a hosted full node's API key, claims nothing. */
export function claimsMoreThan(token: string, permission: Permission): boolean {
	const claimed = claimedPermissions(token) ?? [SophonClaims.safeParse(payloadOf(token)).data?.perm ?? ''];
	return claimed.some((one) => isStronger(one, permission));
}

/** Venus signs its own token with a new secret at each start (sophon-auth `jwtclient`), so a copy stops working. */
export function endsAtRestart(token: string): boolean {
	return VenusOwnClaims.safeParse(payloadOf(token)).success;
}

function payloadOf(token: string): unknown {
	return parseJson(Buffer.from(token.split('.')[1] ?? '', 'base64url').toString());
}

/** AuthNew needs an admin token, and Venus lacks that method. Rejects with `chain-…`. */
export async function mintToken(url: string, adminToken: string, permission: Permission): Promise<string> {
	const { call } = await connectFullNode([{ url: `${adminToken}:${parseApiInfo(url).href}` }]);
	const allowed = PERMISSIONS.slice(0, PERMISSIONS.indexOf(permission) + 1);
	return call('AuthNew', [allowed], (result) => parseToken(Buffer.from(readBytes(result, 'token')).toString()));
}
