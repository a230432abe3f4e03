/**
 * Reads and writes the mesh key, the secret that members need to connect to each other. `mesh.key` has the key in use.
 * The operator can rotate it, and `mesh.keyring` then holds the keys of the rotations.
 *
 * A key is stored in go-libp2p's three-line swarm key format. A key from a rotation has a fourth line with its
 * generation.
 */
import { MESH_KEY_BYTES, type MeshKey, meshKeyId, meshKeyOf } from '../../../codec/mesh/mesh-key.ts';
import { PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { Roster } from '../../../domain/roster.ts';
import { decodeText } from '../../../input/values.ts';
import { readSecretFile, writeFileAtomic } from './files.ts';

const HEAD = '/key/swarm/psk/1.0.0/\n/base16/\n';
const BODY = /^([0-9a-f]{64})(?:\n\/generation\/([1-9]\d{0,8}))?$/i;
const SEPARATOR = '\n\n';
const SECRET = 0o600;

export function encodeMeshKey({ meshKey, keyGeneration }: MeshKey): string {
	const generation = keyGeneration === undefined ? '' : `\n/generation/${keyGeneration}`;
	return `${HEAD}${meshKey.toHex()}${generation}`;
}

/** Throws `key-bad`, which names the file but never its content. */
export function decodeMeshKey(content: Uint8Array, path: string, advice = 'Copy the file again.'): MeshKey {
	const key = parse(decodeText(content));
	if (key !== undefined) return key;
	throw new PosterError('key-bad', `${path} is not a valid mesh key`, {
		advice: `${advice} The key must start with three lines: /key/swarm/psk/1.0.0/, /base16/ and ${2 * MESH_KEY_BYTES} hex digits.`,
		meta: { path },
	});
}

function parse(text: string): MeshKey | undefined {
	if (!text.startsWith(HEAD)) return undefined;
	const [, hex, generation] = BODY.exec(text.slice(HEAD.length).trim()) ?? [];
	if (hex === undefined) return undefined;
	return { meshKey: Buffer.from(hex, 'hex'), ...(generation !== undefined && { keyGeneration: Number(generation) }) };
}

interface KeyHome extends MeshKey {
	readonly paths: { readonly meshKey: string; readonly keyring: string };
}

export function saveMeshKey({ paths }: Pick<KeyHome, 'paths'>, key: MeshKey): Promise<void> {
	return writeFileAtomic(paths.meshKey, encodeMeshKey(key), SECRET);
}

/**
 * Every key in the home, in the order of arrival. A damaged entry is skipped, because the node can fetch it from a member
 * again. Rejects `key-mode`.
 */
export async function readKeyring(home: KeyHome): Promise<readonly MeshKey[]> {
	const text = decodeText((await readSecretFile(home.paths.keyring, limits.keyFileBytes)) ?? new Uint8Array());
	const keys = [...text.split(SEPARATOR).flatMap((entry) => parse(entry) ?? []), meshKeyOf(home)];
	return [...new Map(keys.map((key) => [meshKeyId(key), key])).values()];
}

export function saveKeyring({ paths }: KeyHome, keys: readonly MeshKey[]): Promise<void> {
	return writeFileAtomic(paths.keyring, keys.map(encodeMeshKey).join(SEPARATOR), SECRET);
}

/** True for the key that the roster puts in force. */
export function isCurrentKey(key: MeshKey, { meshKey }: Pick<Roster, 'meshKey'>): boolean {
	return meshKey === undefined ? key.keyGeneration === undefined : meshKey.id === meshKeyId(key);
}

/** The key for a new invitation. Rejects `mesh-key-missing`. */
export async function readCurrentKey(home: KeyHome, roster: Pick<Roster, 'meshKey'>): Promise<MeshKey> {
	const key = (await readKeyring(home)).find((held) => isCurrentKey(held, roster));
	if (key !== undefined) return key;
	throw new PosterError('mesh-key-missing', 'this node does not have the current mesh key yet', {
		advice: 'Keep it running until `poster-node roster show` lists it with the key, or run this on another member.',
	});
}
