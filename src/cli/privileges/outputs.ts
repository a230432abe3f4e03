/**
 * Writes a command's output file, such as a backup or an invitation.
 *
 * Under sudo, the command has become the node's user, who may be unable to write where the operator asks. So it sends
 * the content to root, which runs these functions (requests.ts). The path comes from root's own command line, the
 * `Grant`.
 *
 * Each function replaces only a file of its own kind. Without content, it only checks the target, so that the command
 * fails early.
 */
import { createReadStream } from 'node:fs';
import { lstat, stat } from 'node:fs/promises';
import { basename, dirname, join, resolve, sep } from 'node:path';
import { Ed25519Identity } from '../../io/identity/ed25519.ts';
import { writeBackup } from '../../node/entry/backup.ts';
import { makeWritableFolder, unlessMissing, writeFileAtomic } from '../../node/entry/home.ts';
import { createKeyFile, findKeyFile, type KeyTarget, requireInviteTarget } from '../../node/entry/roster.ts';
import { usageError } from '../process/exit.ts';
import type { Grant } from './grant.ts';
import { asUser } from './identity.ts';
import { accountOf, writerOf } from './owners.ts';

/** Every file of `doctor --report` starts like this. */
const REPORT_START = '{\n\t"written"';

/**
 * Root runs `write` as the directory's owner, and any other user as itself. If the node is root's own, that would give
 * its secrets to another user. Root then writes the file itself, unless the directory belongs to the caller of sudo.
 */
async function asFolderOwner<T>({ owner }: Grant, folder: string, write: () => Promise<T>): Promise<T> {
	if (process.getuid?.() !== 0) return write();
	const uid = writerOf(folder, owner?.uid);
	const isRootsNode = owner === undefined;
	if (isRootsNode && String(uid) !== process.env['SUDO_UID']) return write();
	return asUser(await accountOf(uid), write);
}

/** `name` is for a target that is a directory. Returns the file. */
export async function saveBackup(grant: Grant, id: string, name: string, content: Uint8Array): Promise<string> {
	const { file: target = '.' } = grant.flags;
	const isFolder = target.endsWith(sep) || (await unlessMissing(stat(target), target))?.isDirectory();
	const file = resolve(isFolder ? join(target, `${basename(name)}.backup`) : target);
	await asFolderOwner(grant, dirname(file), () => writeBackup(file, id, content));
	return file;
}

export function saveInvite(grant: Grant, text?: string): Promise<void> {
	const { out = '' } = grant.flags;
	return asFolderOwner(grant, dirname(out), async () => {
		await requireInviteTarget(out);
		if (text !== undefined) await writeFileAtomic(out, text, 0o600);
	});
}

/** Returns the file. */
export function saveReport(grant: Grant, text?: string): Promise<string> {
	const file = resolve(grant.flags.report ?? '');
	return asFolderOwner(grant, dirname(file), async () => {
		const found = await unlessMissing(lstat(file), file);
		if (found !== undefined) {
			const readStart = () => unlessMissing(createReadStream(file, { end: REPORT_START.length - 1 }).toArray(), file);
			const mayReplace = found.isFile() && (found.size === 0 || (await readStart())?.join('') === REPORT_START);
			if (!mayReplace) throw usageError(`${file} exists and is not a report`, 'Choose another file for --report.');
		}
		if (text !== undefined) await writeFileAtomic(file, text, 0o600);
		return file;
	});
}

export interface ProofFile {
	readonly miner: string;
	readonly deadline: number;
	readonly partition: number;
}

/** Writes one JSON file for each proof, and returns the files. */
export function saveProofs(grant: Grant, proofs: readonly ProofFile[]): Promise<string[]> {
	const { out = '' } = grant.flags;
	return asFolderOwner(grant, out, async () => {
		await makeWritableFolder(out);
		const files: string[] = [];
		for (const proof of proofs) {
			const name = `${proof.miner}-deadline-${proof.deadline}-partition-${proof.partition}.json`;
			const file = join(out, name.replaceAll(sep, '-'));
			await writeFileAtomic(file, `${JSON.stringify(proof, null, '\t')}\n`, 0o644);
			files.push(file);
		}
		return files;
	});
}

export function findSpareKey({ flags }: Grant): Promise<KeyTarget> {
	return findKeyFile(resolve(flags.out ?? ''));
}

export function saveSpareKey(grant: Grant, key: Uint8Array): Promise<void> {
	const file = resolve(grant.flags.out ?? '');
	return asFolderOwner(grant, dirname(file), () => createKeyFile(file, Ed25519Identity.fromProtobuf(key)));
}
