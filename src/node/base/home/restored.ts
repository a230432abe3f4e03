/**
 * `restore` leaves an empty file named `restored` in the home, because the roster of a backup may be outdated. The node
 * removes the file once it has synced with a member (operations/backup/start.ts).
 */
import { join } from 'node:path';
import { PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import { readSmallFile } from './files.ts';
import type { HomePaths } from './home.ts';

export function restoredFile({ root }: HomePaths): string {
	return join(root, 'restored');
}

/** An edit of the backup's roster would reuse a version number, and could undo later edits. Rejects `home-restored`. */
export async function requireCaughtUp(paths: HomePaths): Promise<void> {
	if ((await readSmallFile(restoredFile(paths), limits.keyFileBytes)) === undefined) return;
	throw new PosterError('home-restored', `${paths.root} was restored from a backup, so its roster may be outdated`, {
		advice: `Nothing was changed. Start the node, wait until \`poster-node status\` shows a peer, and repeat the command. If no other member will ever return, delete ${restoredFile(paths)}.`,
	});
}
