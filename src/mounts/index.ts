/**
 * Access to the paths that an operator chooses: parameters, the spool, key and token files, and the files of Lotus and
 * Damocles. A call to a hung mount cannot be cancelled. It would keep one of Node's four I/O threads, which the store
 * needs too. So a running node makes these calls in a helper process. Other commands make them directly.
 */
import { CALLS, type CallRequest, type Calls, runCall } from './calls.ts';
import { Helper } from './helper.ts';

let helper: Helper | undefined;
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
			helper?.close();
			helper = undefined;
		},
	};
	helper ??= new Helper();
	users.add(user);
	return user;
}
