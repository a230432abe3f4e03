/** Lets a command read the store of a node that does not run. */
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import type { NodeId } from '../../domain/ids.ts';
import { openStore } from '../../io/level/store.ts';
import type { HomePaths } from '../../node/entry/home.ts';
import { openScratch } from '../process/scratch.ts';

/**
 * Opening a store writes to it, perhaps as another user than the node's, and would lock out a starting node. So this
 * opens a copy in a temporary directory, whose name starts with `prefix`. `stack` closes and removes it.
 */
export async function openStoreCopy(paths: HomePaths, id: NodeId, prefix: string, stack: AsyncDisposableStack) {
	const scratch = stack.adopt(await openScratch(prefix), (folder) => folder.remove());
	const copy = join(scratch.path, 'store');
	await cp(paths.store, copy, { recursive: true, dereference: true });
	return stack.adopt(await openStore(copy, id), (store) => store.close());
}
