/**
 * Finds out why this process may not read a storage path. We call that cause an obstacle, and each has another fix.
 *
 * The obstacle travels as a phrase in the error's text, such as "Permission denied on a FUSE mount without
 * allow_other". That text already reaches every member.
 * `obstacleIn` reads the phrase back when the advice is chosen.
 *
 * `findObstacles` does the search. Setup and `doctor` reach it through `findDenials`, and a running node through
 * `ObstacleNotes`, which caches the results.
 */
import { dirname } from 'node:path';
import { setBounded } from '../../../domain/collections/bounded-map.ts';
import { mountOf, readMountTable } from '../../../mounts/mount-table.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { StorageProblem } from '../../../ports/vanilla.ts';
import { probeStorage } from './probe-storage.ts';
import type { Listing } from './storage-probes.ts';
import { isDenied, withCause } from './storage-texts.ts';

export type Obstacle =
	/** The service's unit hides the home directory that has the path. */
	| { readonly kind: 'unit' }
	/** A FUSE mount admits only the user who mounted it. */
	| { readonly kind: 'private-mount' }
	/** A file server decides, and root cannot add an ACL. */
	| { readonly kind: 'server'; readonly group: number }
	| { readonly kind: 'permissions' };

/** Adds the obstacle of a path to the text of a failure there. */
type Explain = (path: string, text: string) => string;

/** How long a finding holds. Each search starts a process. */
const REUSE_MS = 30_000;
const KEPT_SEARCHES = 64;
const SECTOR_FILE = /^(\/.*)\/(?:sealed|cache|update|update-cache)\//;
const HIDDEN = "Permission denied, because the service's unit hides this directory";
const PRIVATE_MOUNT = ' on a FUSE mount without allow_other';
const SERVER = ' on a network mount, for group ';
const HOME_DIRECTORY = /^(\/root|\/home\/[^/]+)$/;

/**
 * True if an obstacle can cause this failure. A hidden path looks like a missing one. A path that hangs fails with
 * another text, so we never probe it here.
 */
function mayBeObstacle(text: string): boolean {
	return isDenied(text) || /No such file|ENOENT|has no sealed/i.test(text);
}

/** Follows each path to where it is blocked, and returns a function that explains its failures. Never rejects. */
async function findObstacles(paths: readonly string[]): Promise<Explain> {
	const table = await readMountTable();
	const traces = await probeStorage('trace', [paths]).catch(() => []);
	return (path, text) => {
		const trace = traces[paths.indexOf(path)];
		if (!trace) return text;
		const { target, stop, group } = trace;
		// `stop` is the first part of the path that could not be looked up.
		const lastReached = dirname(stop?.path ?? '/');
		// The systemd unit hides a home directory in one of two ways: it mounts a tmpfs over it, or its user may not enter
		// it. systemd sets INVOCATION_ID, which shows that this process runs as a service.
		const isCovered = table.get(lastReached)?.type === 'tmpfs';
		const isForbidden = stop?.code === 'EACCES' && process.env['INVOCATION_ID'] !== undefined;
		if (HOME_DIRECTORY.test(lastReached) && (isCovered || isForbidden)) return `${path}: ${HIDDEN}`;
		const mount = mountOf(table, stop === undefined ? target : lastReached);
		if (!isDenied(text) && stop?.code !== 'EACCES') return text;
		const denial = isDenied(text) ? text : `${path}: Permission denied`;
		if (mount?.isPrivate) return denial + PRIVATE_MOUNT;
		return mount?.isNetwork && group !== undefined ? denial + SERVER + group : denial;
	};
}

/** By path, the text of the failure if this process may not read it. `listings` are those of the probe `inspect`. */
export async function findDenials(
	paths: readonly string[],
	listings: readonly (Listing | null)[],
): Promise<ReadonlyMap<string, string>> {
	const failures = paths.flatMap((path, i) => {
		const { code, message } = listings[i]?.failure ?? {};
		const isPermissionError = code === 'EACCES' || code === 'EPERM';
		// Node writes "EACCES: permission denied, open …", but `isDenied` expects the words of the operating system.
		const text = isPermissionError ? message?.replace(/^[^,]*/, 'Permission denied') : message;
		return text !== undefined && mayBeObstacle(text) ? { path, text: `${path}: ${text}` } : [];
	});
	const explain = await findObstacles(failures.map(({ path }) => path));
	const texts = failures.map(({ path, text }) => [path, explain(path, text)] as const);
	return new Map(texts.filter(([, text]) => isDenied(text)));
}

export function obstacleIn(text: string): Obstacle {
	if (text.includes(HIDDEN)) return { kind: 'unit' };
	if (text.includes(PRIVATE_MOUNT)) return { kind: 'private-mount' };
	const group = new RegExp(`${SERVER}(\\d+)`).exec(text)?.[1];
	return group === undefined ? { kind: 'permissions' } : { kind: 'server', group: Number(group) };
}

/** Adds the obstacles to what a vanilla worker reports again and again. */
export class ObstacleNotes {
	readonly #clock: Clock;
	readonly #searches = new Map<string, { readonly untilMs: number; readonly explain: Promise<Explain> }>();
	/**
	 * The last result of `ofPaths`. All miners pass the same list of problems. They must get the same array back, because
	 * its readers cache by its identity.
	 */
	#last: { readonly from: object; readonly explain: Explain; readonly problems: readonly StorageProblem[] } | undefined;

	constructor(clock: Clock) {
		this.#clock = clock;
	}

	async ofPaths(from: readonly StorageProblem[]): Promise<readonly StorageProblem[]> {
		const suspects = from.filter(({ reason }) => mayBeObstacle(reason));
		if (suspects.length === 0) return from;
		const paths = suspects.map(({ path }) => path);
		const explain = await this.#search(JSON.stringify(suspects), paths);
		if (this.#last?.from !== from || this.#last.explain !== explain) {
			const problems = from.map((one) => withCause({ ...one, reason: explain(one.path, one.reason) }));
			this.#last = { from, explain, problems };
		}
		return this.#last.problems;
	}

	/** `detail` is the text of a failed read, which starts with the path of the sector's file. */
	async ofSector(detail: string): Promise<string> {
		const path = isDenied(detail) ? SECTOR_FILE.exec(detail)?.[1] : undefined;
		if (path === undefined) return detail;
		const explain = await this.#search(path, [path]);
		return explain(path, detail);
	}

	#search(key: string, paths: readonly string[]): Promise<Explain> {
		const now = this.#clock.now();
		const known = this.#searches.get(key);
		if (known !== undefined && now < known.untilMs) return known.explain;
		const explain = findObstacles(paths);
		setBounded(this.#searches, key, { untilMs: now + REUSE_MS, explain }, KEPT_SEARCHES);
		return explain;
	}
}
