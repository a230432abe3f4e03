/**
 * `roster operator list`, `add` and `remove` manage the keys that may sign the roster and the modes.
 *
 * A mesh whose only operator key is lost can no longer change either. So the operator adds a spare key, and keeps it
 * off the mesh's machines. With that one, a lost or stolen key can be removed.
 */

import { realpath } from 'node:fs/promises';
import { dirname, resolve, sep } from 'node:path';
import { chunksOf } from '../../domain/collections/chunks.ts';
import { assert, expected, PosterError } from '../../domain/errors.ts';
import { type NodeId, nodeId } from '../../domain/ids.ts';
import { Ed25519Identity } from '../../io/identity/ed25519.ts';
import { type Home, homePaths } from '../../node/entry/home.ts';
import {
	createKeyFile,
	findKeyFile,
	type KeyTarget,
	operatorKeys,
	readSigningKey,
	removedKeys,
	signAgain,
	withOperatorKey,
	withoutOperatorKey,
} from '../../node/entry/roster.ts';
import type { Identity } from '../../ports/identity.ts';
import type { ControlClient } from '../client/control-client.ts';
import { askRoot } from '../privileges/index.ts';
import { usageError } from '../process/exit.ts';
import { type KeyRow, renderOperatorKeys } from '../render/roster.ts';
import type { SigningOptions } from '../roster/operator.ts';
import { editRoster, type MeshState, readMesh } from '../roster/roster-edit.ts';
import { type CommonOptions, printResult } from '../terminal/output.ts';

/** Settings that `roster operator remove` signs again at a time. Each takes a connection to the control API. */
const SETTINGS_BATCH = 16;

interface AddOptions extends SigningOptions {
	readonly out?: string;
	readonly id?: string;
}

export async function rosterOperatorList({ home, json }: CommonOptions): Promise<void> {
	const mesh = await readMesh(home);
	const operators = await keyRows(mesh);
	const removed = removedKeys(mesh.newest.roster);
	const lines = removed.map(({ id, name }) => `Removed: ${name} (${id})`);
	printResult(json, { operators, removed }, () => [renderOperatorKeys(operators), ...lines].join('\n'));
}

export async function keyRows({ home, newest: { roster } }: MeshState): Promise<readonly KeyRow[]> {
	const homeKey = await readSigningKey(home, roster).catch(expected);
	return operatorKeys(roster, home.operatorId).map((key) => ({
		...key,
		inHome: !(homeKey instanceof Error) && homeKey.id === key.id,
	}));
}

/** Creates the key in `out`, or as the home's operator.key. With `id`, it adds a key that exists. */
export async function rosterOperatorAdd(options: AddOptions, name: string): Promise<void> {
	const homeKeyFile = homePaths(options.home).operatorKey;
	const file = options.id === undefined ? resolve(options.out ?? homeKeyFile) : null;
	const newKey = Ed25519Identity.generate();
	const id = options.id === undefined ? newKey.id : nodeId(options.id);
	const inspectKeyFile = (): Promise<KeyTarget> =>
		options.out === undefined ? findKeyFile(homeKeyFile) : askRoot('findSpareKey', options);
	const { json, text } = await editRoster(options, {
		what: `added the operator key ${name} (${id})`,
		async evolve(roster, { home, operator }) {
			if (file !== null) await requireKeyTarget(home, await inspectKeyFile(), id);
			return withOperatorKey(roster, home.operatorId, { id, name }, operator);
		},
		// The key is on disk before any roster names it.
		async prepare() {
			if (options.out !== undefined) await askRoot('saveSpareKey', options, newKey.toProtobuf());
			else if (file !== null) await createKeyFile(file, newKey);
		},
	}).catch(async (error: unknown) => {
		// If the edit failed after the key file was written, say how to add that key.
		if (file === null || (await inspectKeyFile()).id !== id) throw error;
		const { code, message } = expected(error);
		throw new PosterError(code, message, {
			advice: `The new key is in ${file}. Unless \`poster-node roster operator list\` shows it, run \`poster-node roster operator add ${name} --id ${id}\`.`,
		});
	});
	const note =
		file === homeKeyFile
			? `Wrote ${file}. Commands on this machine now sign with it.`
			: `Wrote ${file}. It controls the mesh, so keep it secret and off the mesh's machines.\nTo sign with it, add --operator-key FILE to a command.`;
	printResult(options.json, { ...json, name, id, file }, () => (file === null ? text : `${text}\n${note}`));
}

export async function rosterOperatorRemove(options: SigningOptions, idOrName: string): Promise<void> {
	const { json, text } = await editRoster(options, {
		what: `removed the operator key ${idOrName}`,
		evolve: (roster, { home, operator }) => withoutOperatorKey(roster, home.operatorId, idOrName, operator),
		async prepare({ roster }, { node, operator }) {
			const removed = removedKeys(roster).at(-1);
			assert(removed !== undefined, 'the edit removes a key');
			await signSettingsAgain(node, operator, removed.id);
		},
	});
	const note =
		'Its settings stay in force. If it was stolen, check `poster-node roster show` and set every mode again.';
	printResult(options.json, json, () => `${text}\n${note}`);
}

/** Signs the settings of a key again before its removal, because members accept none from a removed key. */
async function signSettingsAgain(node: ControlClient | undefined, operator: Identity, removed: NodeId): Promise<void> {
	const why = 'the settings that the key signed, such as modes, must be signed again';
	if (node === undefined) {
		throw new PosterError('node-not-running', `${why}, and only a running node has them`, {
			advice: 'Nothing was changed. Start this node, then repeat the command.',
		});
	}
	const { settings } = await node.get('/operator/settings');
	if (settings === null) {
		throw new PosterError('operator-settings-unknown', `${why}, and this node has not learned them yet`, {
			advice: 'Nothing was changed. Repeat the command when the node has synced with a peer.',
		});
	}
	const signed = settings.flatMap((text) => signAgain(operator, removed, Buffer.from(text, 'base64')) ?? []);
	for (const batch of chunksOf(signed, SETTINGS_BATCH)) {
		await Promise.all(batch.map((bytes) => node.post('/operator', bytes)));
	}
}

/** Refuses to write the new key over an existing file, into a missing folder, or as a spare key inside the home. */
async function requireKeyTarget(
	{ paths }: Home,
	{ file, exists, id, folder }: KeyTarget,
	newId: NodeId,
): Promise<void> {
	// If another roster overtakes the edit, `editRoster` tries again, and the first try has already written the key.
	if (id === newId) return;
	if (exists) {
		throw new PosterError('file-exists', `${file} already exists, and a key is never overwritten`, {
			advice:
				file === paths.operatorKey
					? 'To create a spare key, add --out FILE. To replace this file, move it out of the home first.'
					: 'Choose another file with --out.',
		});
	}
	// An absent folder is probably a disk that is not mounted.
	if (folder === undefined) {
		throw usageError(
			`the folder ${dirname(file)} does not exist`,
			'Mount its disk, or choose another file with --out.',
		);
	}
	const root = await realpath(paths.root);
	const isInHome = `${folder}${sep}`.startsWith(`${root}${sep}`);
	if (isInHome && file !== paths.operatorKey) {
		throw usageError(
			'a spare key inside the home would be lost or stolen with it',
			'Choose a file outside the home with --out.',
		);
	}
}
