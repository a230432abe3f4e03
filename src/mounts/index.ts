/**
 * Access to the paths that an operator chooses: parameters, the spool, key and token files, and the files of Lotus and
 * Damocles. A call to a hung mount cannot be cancelled. It would keep one of Node's four I/O threads, which the store
 * needs too. So a running node makes these calls in a helper process. Other commands make them directly.
 *
 * When a file server dies, the operator detaches its mount with `umount -l`, and mounts the files from elsewhere. The
 * calls on the old mount then never return, although new ones would work. So a running node watches the mount table.
 * Whatever waits for a hung call starts afresh when `detachments` has changed.
 */
import { CALLS, type CallRequest, type Calls, runCall } from './calls.ts';
import { Helper } from './helper.ts';
import { type MountTable, readMountTable } from './mount-table.ts';

const TABLE_POLL_MS = 5_000;

let helper: Helper | undefined;
let poll: NodeJS.Timeout | undefined;
let table: MountTable = new Map();
/**
 * Grows whenever a mount that can hang is detached, or hidden by another. There is one counter for all paths, because a
 * link can lead from any path to any mount.
 */
export let detachments = 0;
/** One for each node that runs in this process. */
const users = new Set<Disposable>();

/** A call waits for as long as its mount hangs. Errors have the system's message and code. */
export const mounts = Object.fromEntries(
	Object.keys(CALLS).map((name) => [
		name,
		(...args: readonly unknown[]) => {
			const request = { name: name as CallRequest['name'], args };
			return helper === undefined ? runCall(request) : helper.call(request);
		},
	]),
) as Calls;

/** Sends all calls to a helper process until the result is disposed. The last user ends that process. */
export function isolateMounts(): Disposable {
	const user = {
		[Symbol.dispose]: (): void => {
			users.delete(user);
			if (users.size > 0) return;
			clearInterval(poll);
			helper?.close();
			helper = undefined;
		},
	};
	if (users.size === 0) poll = setInterval(() => void checkMountTable(), TABLE_POLL_MS).unref();
	helper ??= new Helper();
	users.add(user);
	return user;
}

export async function checkMountTable(): Promise<void> {
	const before = table;
	table = await readMountTable();
	const isAnyDetached = before.values().some(({ id, point, canHang }) => canHang && table.get(point)?.id !== id);
	if (!isAnyDetached) return;
	detachments++;
	helper?.repeatCalls();
}
