/**
 * The running node's part in a backup and after a restore. It streams its store's entries to `poster-node backup`.
 *
 * A restore leaves a mark in the home, because the roster and the mesh key from the backup may be out of date. The node
 * removes that mark once it has synced with the mesh.
 */
import { rm } from 'node:fs/promises';
import { Readable } from 'node:stream';
import { limits } from '../../../domain/limits.ts';
import type { Store } from '../../../ports/store.ts';
import { serve } from '../../base/control/routes.ts';
import { restoredFile } from '../../base/home/restored.ts';
import type { Needs } from '../../base/node-base.ts';
import { END } from './archive.ts';
import { storeItems } from './contents.ts';

export function startBackup({
	control,
	store,
	home,
	core,
	tasks,
}: Needs<'control' | 'store' | 'home' | 'core' | 'tasks'>) {
	const done = new AbortController();
	const clearMark = async (): Promise<void> => {
		// A node that reaches nobody, as after a missed key rotation, still has the roster of the backup.
		if (!core.hasSynced(false)) return;
		await rm(restoredFile(home.paths), { force: true });
		done.abort();
	};
	tasks.every('restore', limits.operationsPollMs, clearMark, done.signal);
	return serve(control, {
		// Only this process can open the store.
		'GET /backup/store': (context) => {
			const body = Readable.toWeb(Readable.from(storeLines(store), { objectMode: false })) as ReadableStream;
			return context.body(body, 200, { 'content-type': 'application/x-ndjson' });
		},
	});
}

async function* storeLines(store: Store): AsyncGenerator<string> {
	for await (const item of storeItems(store)) yield `${JSON.stringify(item)}\n`;
	yield `${END}\n`;
}
