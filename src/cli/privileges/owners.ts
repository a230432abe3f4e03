/**
 * Decides which user a command becomes under sudo, and as which user root writes a file.
 *
 * The owner of the final path is not enough. A service that was taken over could replace a directory with a link to one
 * of root's, and so keep the command running as root. These functions therefore look at every directory and link on the
 * way. `suspect` is the user who is not trusted: the home's owner.
 */

import { lstatSync, readlinkSync, type Stats } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { PosterError } from '../../domain/errors.ts';
import { homePaths, serviceUid } from '../../node/entry/home.ts';
import { shellCommand } from '../../text/shell.ts';
import { type Account, findAccount } from '../service/account.ts';
import { findUnit } from '../service/installed.ts';

const NO_GROUP = 65534;
const SHARED_WRITE = 0o022;
const STICKY = 0o1000;
/** Linux gives up after this many links. */
const MOST_LINKS = 40;

/** The user that a command of root becomes, or 0. Rejects `home-owner` if root would then obey the service's config. */
export async function userFor(home: string, config: string | undefined, mayCreate: boolean): Promise<number> {
	const uid = await homeOwner(home, mayCreate);
	if (uid !== 0) {
		// If the unit runs the node as root, the command stays root. Such a node cannot gain any rights from it, and only
		// root can read the files that the node writes.
		const unit = await findUnit(resolve(home));
		const runsAsRoot = unit !== undefined && ['root', '0'].includes(unit.words('User').at(-1) ?? 'root');
		return runsAsRoot ? 0 : uid;
	}
	if (config === undefined) return 0;
	const service = serviceUid();
	if (service === undefined || writerOf(config, service) !== service) return 0;
	throw new PosterError('home-owner', `root does not obey ${config}, because the service can write it`, {
		advice: "Pass the service's own --home, or a copy of that config which you have read.",
	});
}

/**
 * The uid to which a home belongs. Whoever can write a directory can replace what is in it, so the way to the home
 * counts before its files. The first of these decides:
 * 1. The service's user, if it owns any directory or link on the way.
 * 2. The owner of a link on the way, other than root.
 * 3. The owner of the private keys, which nobody else can create. This covers a container's volume.
 * 4. The owner of the directory, or else of the identity key, other than root.
 * 5. Root, if the command may create the home. Otherwise the nearest owner of a directory above it, other than root.
 */
export async function homeOwner(home: string, mayCreate = false): Promise<number> {
	const { root, identityKey, meshKey } = homePaths(home);
	const steps = stepsTo(root);
	const [folder, key] = [steps.at(-1), tryLstat(identityKey)];
	const service = serviceUid();
	if (steps.some(({ uid }) => uid === service)) return service ?? 0;
	const link = steps.find((step) => step.isSymbolicLink() && step.uid !== 0);
	if (link !== undefined) return link.uid;
	if (key !== undefined && [key, tryLstat(meshKey)].every((file) => isPrivateFileOf(key.uid, file))) return key.uid;
	const folderOwner = tryLstat(root) && folder?.uid;
	const nonRootOwner = folderOwner || key?.uid;
	if (nonRootOwner) return nonRootOwner;
	if (mayCreate) return 0;
	// If /home/lotus/node is missing or root's, lotus can still put a directory of its own there after this check.
	return steps.findLast(({ uid }) => uid !== 0)?.uid ?? 0;
}

/**
 * The user as whom root writes into a directory: the owner of that directory, or of its nearest existing parent. If
 * `suspect` owns any step on the way, it could redirect the write, which therefore gets only its rights.
 */
export function writerOf(folder: string, suspect: number | undefined): number {
	const steps = stepsTo(resolve(folder));
	return (steps.find(({ uid }) => uid === suspect) ?? steps.at(-1))?.uid ?? 0;
}

/**
 * True if a file exists, and `suspect` can replace neither it nor a directory above it. The answer stays true after the
 * check, because each step is tested before the one inside it. A link fails, because its mode lets everyone write.
 */
export function isFixedFile(file: string, suspect: number | undefined): boolean {
	const steps = stepsTo(file);
	const isFixed = ({ uid, mode }: Stats): boolean =>
		uid !== suspect && ((mode & SHARED_WRITE) === 0 || (mode & STICKY) !== 0);
	return steps.length === file.split('/').length && steps.every(isFixed);
}

/** A user id without an account, as in a container, gets no group that owns files. */
export async function accountOf(uid: number): Promise<Account> {
	return (await findAccount(uid)) ?? { name: String(uid), uid, gid: NO_GROUP, folder: '/' };
}

/** The service runs as this user, because nobody else can read the keys. Rejects with `home-owner`. */
export async function ownerOf(home: string): Promise<Account> {
	const uid = await homeOwner(home);
	const account = await findAccount(uid);
	if (account !== undefined) return account;
	throw new PosterError('home-owner', `${home} belongs to uid ${uid}, which is no user of this machine`, {
		advice: `Give the home to the user that should run the node: sudo chown -R USER: ${shellCommand([home])}`,
	});
}

function isPrivateFileOf(uid: number, file: Stats | undefined): boolean {
	return file?.isFile() === true && file.uid === uid && file.nlink === 1 && (file.mode & 0o077) === 0;
}

/** Each directory and link that the kernel passes on its way to a path, as far as they exist. */
function stepsTo(path: string): Stats[] {
	const steps: Stats[] = [];
	const names = path.split('/');
	let current = '/';
	let links = 0;
	for (let name = names.shift(); name !== undefined && links < MOST_LINKS; name = names.shift()) {
		current = join(current, name);
		const step = tryLstat(current);
		if (step === undefined) break;
		steps.push(step);
		if (!step.isSymbolicLink()) continue;
		const target = readlinkSync(current);
		names.unshift(...target.split('/'));
		current = target.startsWith('/') ? '/' : dirname(current);
		links++;
	}
	return steps;
}

function tryLstat(path: string): Stats | undefined {
	try {
		return lstatSync(path);
	} catch {
		return undefined;
	}
}
