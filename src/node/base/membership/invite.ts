/** A manual invitation tells a new machine how to reach the mesh. It is secret, because it contains the mesh key. */
import { z } from 'zod';
import { parseJson } from '../../../codec/json-read.ts';
import type { MeshKey } from '../../../codec/mesh/mesh-key.ts';
import { PosterError } from '../../../domain/errors.ts';
import { nodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { decodeText } from '../../../input/values.ts';
import { Ed25519Identity } from '../../../io/identity/ed25519.ts';
import { readSecretFile, readSmallFile } from '../home/files.ts';
import type { Home } from '../home/home.ts';
import { decodeMeshKey, encodeMeshKey, readCurrentKey } from '../home/mesh-key.ts';
import { type SignedRoster, verifyRoster } from './roster-file.ts';

const FORMAT = 'poster-node/invite/1';
const InviteShape = z.strictObject({
	format: z.literal(FORMAT),
	/** In the format of `mesh.key`. */
	meshKey: z.string(),
	/** Peer id of the operator's key. */
	operator: z.string(),
	/** Signed roster file in base64. */
	roster: z.base64(),
	/** Multiaddrs with peer id to dial first. */
	addresses: z.array(z.string()).max(limits.inviteAddresses),
});

export interface Invite extends MeshKey {
	readonly operator: ReturnType<typeof nodeId>;
	readonly roster: SignedRoster;
	readonly addresses: readonly string[];
}

/** Only an invitation of either kind may be overwritten. Rejects `file-exists`. */
export async function requireInviteTarget(file: string): Promise<void> {
	const there = await readSmallFile(file, limits.inviteBytes);
	if (there !== undefined && !/^poster-invite\.|poster-node\/invite\//.test(decodeText(there))) {
		throw new PosterError('file-exists', `${file} already exists and is not an invitation`, {
			advice: 'Choose another file with --out.',
			meta: { file },
		});
	}
}

/** Drops addresses over the limit. */
export async function inviteText(home: Home, roster: SignedRoster, addresses: readonly string[]): Promise<string> {
	const content: z.infer<typeof InviteShape> = {
		format: FORMAT,
		meshKey: encodeMeshKey(await readCurrentKey(home, roster.roster)),
		operator: home.operatorId,
		roster: roster.bytes.toBase64(),
		addresses: addresses.slice(0, limits.inviteAddresses),
	};
	return `${JSON.stringify(content, null, '\t')}\n`;
}

/** Rejects `invite-missing`, `invite-bad`, `key-mode`, `roster-signature`. */
export async function readInvite(file: string): Promise<Invite> {
	const bytes = await readSecretFile(file, limits.inviteBytes);
	if (bytes === undefined) {
		throw new PosterError('invite-missing', `${file} does not exist`, {
			advice:
				'Create an invitation with `poster-node roster invite --name NAME --roles ROLES --out FILE` and copy it to this machine.',
			meta: { file },
		});
	}
	const content = parse(decodeText(bytes), file);
	const operator = nodeId(content.operator);
	// Verifying needs only the operator's public key, so a throwaway identity does it.
	const roster = verifyRoster(Buffer.from(content.roster, 'base64'), operator, Ed25519Identity.generate(), file);
	return { ...decodeMeshKey(Buffer.from(content.meshKey), file), operator, roster, addresses: content.addresses };
}

function parse(text: string, file: string): z.infer<typeof InviteShape> {
	const content = InviteShape.safeParse(parseJson(text)).data;
	if (content !== undefined) return content;
	// The parser's error quotes the file, so it is not kept as the cause.
	throw new PosterError('invite-bad', `${file} is not a poster-node invitation`, {
		advice: 'Create one with: poster-node roster invite --name NAME --roles ROLES --out FILE',
	});
}
