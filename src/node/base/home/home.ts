/** A node's home directory holds its keys, roster, config and store. Copying a home clones the node's identity. */
import { existsSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { basename, join, resolve } from 'node:path';
import { type MeshKey, meshKeyOf } from '../../../codec/mesh/mesh-key.ts';
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import { type NodeId, nodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { decodeText } from '../../../input/values.ts';
import { Ed25519Identity, publicKeyOf } from '../../../io/identity/ed25519.ts';
import { readSecretFile, readSmallFile, unlessMissing, writeFileAtomic } from './files.ts';
import { forOperator, homeFlag, startCommandFor } from './location.ts';
import { decodeMeshKey, saveMeshKey } from './mesh-key.ts';
import { identityAdvice, sharedFileAdvice } from './repair-advice.ts';

export type HomePaths = Readonly<ReturnType<typeof homePaths>>;

/** Its mesh key is the content of `mesh.key` when the home was opened. */
export interface Home extends MeshKey {
	readonly paths: HomePaths;
	readonly identity: Ed25519Identity;
	readonly operatorId: NodeId;
}

export interface HomeKeys extends MeshKey {
	readonly identity: Ed25519Identity;
	readonly operator: { readonly key: Ed25519Identity } | { readonly id: NodeId };
}

const SECRET = 0o600;
const PUBLIC = 0o644;

/** The ways to a first running node. */
export function emptyHomeAdvice(root: string): string {
	if (existsSync(homePaths(root).pendingKey)) {
		return 'This machine has not finished joining a mesh. If it printed a `roster add` line, run that on the machine where you created the mesh. If the join has stopped here, repeat its command.';
	}
	const flag = homeFlag(root);
	const init = forOperator(`poster-node init${flag}`, root);
	const start = startCommandFor(root) + flag;
	return [
		`To create a mesh for your miner, run \`${init}\`, then \`${start}\`.`,
		`To join a mesh, run \`${start} --bootstrap ADDRESS\` with the address that its first node prints.`,
		'To try it without a miner, run `poster-node demo --keep` for a whole mesh, or `poster-node devnet` for a chain.',
		'If your node has another home, pass it with --home.',
	].join('\n  ');
}

export function homePaths(folder: string) {
	const root = resolve(folder);
	return {
		root,
		/** Base64 of the libp2p private key protobuf; only on the operator's machine. */
		operatorKey: join(root, 'operator.key'),
		/** The peer id of the mesh's first operator key. The roster derives the current keys from it. */
		operatorId: join(root, 'operator.pub'),
		/** Base64 of the libp2p private key protobuf. */
		identityKey: join(root, 'identity.key'),
		/** The mesh key in use. */
		meshKey: join(root, 'mesh.key'),
		/** The mesh keys of rotations. Absent until the first one. */
		keyring: join(root, 'mesh.keyring'),
		/** Signed roster, the newest version that this node knows. */
		roster: join(root, 'roster.cbor'),
		/** This machine's recent roster edits, to report one that is lost. */
		rosterEdits: join(root, 'roster-edits.json'),
		/** The operator's signed settings, such as modes. They outlive a lost store. */
		settings: join(root, 'settings.cbor'),
		/** Bootstrap multiaddrs from the join, one per line. */
		addresses: join(root, 'addresses.txt'),
		/** The members' last known multiaddrs, one per line. */
		knownAddresses: join(root, 'known-addresses.txt'),
		/** Records of the one-step invitations that this node created. */
		invitations: join(root, 'invitations'),
		/** The identity of a join that has not finished. */
		pendingKey: join(root, 'pending.key'),
		/** Digest of the invitation that this node used. */
		joined: join(root, 'joined'),
		/** Digests of the flags that a joining `start` saved in the config. */
		savedFlags: join(root, 'saved-flags'),
		/** Test parameters from the mesh. */
		testParameters: join(root, 'test-params'),
		/** Where `roster miner senders` creates keys by default. */
		senderKeys: join(root, 'keys'),
		/** An empty file. While it exists, the node never searches its machine for a token. */
		weakTokens: join(root, 'weak-tokens'),
		config: join(root, 'config.toml'),
		store: join(root, 'store'),
		spool: join(root, 'spool'),
		/** Segments of the flight recorder. */
		recorder: join(root, 'recorder'),
		/** The URL and token of the running node's control API. */
		control: join(root, 'control.json'),
		lock: join(root, 'lock'),
	};
}

/**
 * A rescue, in which the mesh sends proofs in place of the miner software, may need a stronger token than the node has.
 * The node may search its machine for one, unless the home was set up with weak tokens.
 */
export function searchesForTokens({ weakTokens }: HomePaths): boolean {
	return !existsSync(weakTokens);
}

/** True if the directory is initialized. */
export async function isHome(root: string): Promise<boolean> {
	return exists(homePaths(root).identityKey);
}

/** Reads nothing, because root asks this before it becomes the home's owner. */
async function exists(path: string): Promise<boolean> {
	return (await unlessMissing(stat(path), path)) !== undefined;
}

/** Rejects `home-exists` if the directory contains any key. */
export async function requireNewHome(root: string): Promise<void> {
	const paths = homePaths(root);
	for (const path of [paths.identityKey, paths.operatorKey, paths.meshKey, paths.roster]) {
		if (!(await exists(path))) continue;
		throw new PosterError('home-exists', `${paths.root} already contains ${basename(path)}`, {
			advice:
				'Keys are never overwritten. Choose another --home. If an earlier init was interrupted, move the files aside and keep them: a roster cannot be changed without its operator.key.',
			meta: { home: paths.root },
		});
	}
}

/** Saved before the mesh is asked, so that an interrupted join resumes as the same member. */
export async function pendingIdentity({ pendingKey }: HomePaths): Promise<Ed25519Identity> {
	if ((await readSmallFile(pendingKey, limits.keyFileBytes)) === undefined) {
		await writeFileAtomic(pendingKey, keyText(Ed25519Identity.generate()), SECRET);
	}
	return readKey(pendingKey);
}

/** Writes the keys of a new home. Rejects `home-exists` rather than overwrite any key. */
export async function createHome(root: string, keys: HomeKeys): Promise<Home> {
	await requireNewHome(root);
	const paths = homePaths(root);
	const operatorId = 'key' in keys.operator ? keys.operator.key.id : keys.operator.id;
	if ('key' in keys.operator) await writeFileAtomic(paths.operatorKey, keyText(keys.operator.key), SECRET);
	await writeFileAtomic(paths.operatorId, `${operatorId}\n`, PUBLIC);
	await saveMeshKey({ paths }, keys);
	// Written last, because this file marks the home as initialized.
	await writeFileAtomic(paths.identityKey, keyText(keys.identity), SECRET);
	return { paths, identity: keys.identity, operatorId, ...meshKeyOf(keys) };
}

/** Reads and checks the keys. Rejects `home-missing`, `key-missing`, `key-mode`, `key-bad`. */
export async function openHome(root: string): Promise<Home> {
	const paths = homePaths(root);
	if (!(await isHome(root))) {
		throw new PosterError('home-missing', `${paths.root} is not initialized: identity.key is missing`, {
			// `init` refuses a directory that has a roster.
			advice: existsSync(paths.roster) ? identityAdvice(paths.identityKey) : emptyHomeAdvice(paths.root),
			meta: { home: paths.root },
		});
	}
	const identity = await readKey(paths.identityKey);
	const meshKey = decodeMeshKey(
		required(paths.meshKey, await readSecretFile(paths.meshKey, limits.keyFileBytes)),
		paths.meshKey,
		sharedFileAdvice(paths.meshKey),
	);
	return { paths, identity, operatorId: await readOperatorId(paths), ...meshKey };
}

async function readOperatorId(paths: HomePaths): Promise<NodeId> {
	const bytes = required(paths.operatorId, await readSmallFile(paths.operatorId, limits.keyFileBytes));
	const id = decodeText(bytes).trim();
	if (publicKeyOf(id) === undefined)
		throw badKey(paths.operatorId, 'it does not contain an Ed25519 peer id', sharedFileAdvice(paths.operatorId));
	return nodeId(id);
}

export async function readKey(path: string): Promise<Ed25519Identity> {
	const text = decodeText(required(path, await readSecretFile(path, limits.keyFileBytes)));
	try {
		return Ed25519Identity.fromProtobuf(Buffer.from(text, 'base64'));
	} catch (error) {
		if (isPosterError(error, 'key-bad')) throw badKey(path, error.message, identityAdvice(path), error);
		throw error;
	}
}

export function keyText(key: Ed25519Identity): string {
	return `${key.toProtobuf().toBase64()}\n`;
}

function required(path: string, bytes: Buffer | undefined): Buffer {
	if (bytes !== undefined) return bytes;
	throw new PosterError('key-missing', `${path} does not exist`, {
		advice: sharedFileAdvice(path),
		meta: { path },
	});
}

function badKey(path: string, why: string, advice: string, cause?: unknown): PosterError {
	return new PosterError('key-bad', `${path} is not a usable key: ${why}`, { cause, advice, meta: { path } });
}
