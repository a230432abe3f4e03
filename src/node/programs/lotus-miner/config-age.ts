import { dirname, resolve, sep } from 'node:path';
import { mounts } from '../../../mounts/index.ts';

/** Linux follows no more links in one path. */
const MAX_LINKS = 40;

/**
 * When the path last came to lead to other content: the latest change of its file, or of a link on the way there. A
 * renamed file keeps its mtime, so this uses ctime. A folder's ctime changes with every entry, so it does not count.
 */
export async function lastChangeMs(path: string): Promise<number> {
	const names = resolve(path).split(sep).filter(Boolean);
	const linkTimes: number[] = [];
	let reached: string = sep;
	for (let name = names.shift(); name !== undefined && linkTimes.length <= MAX_LINKS; name = names.shift()) {
		reached = resolve(reached, name);
		const { kind, ctimeMs } = await mounts.lstat(reached);
		if (kind !== 'other') continue;
		linkTimes.push(ctimeMs);
		const target = await mounts.readlink(reached);
		names.unshift(...target.split(sep).filter(Boolean));
		reached = target.startsWith(sep) ? sep : dirname(reached);
	}
	return Math.max((await mounts.stat(path)).ctimeMs, ...linkTimes);
}
