/** Contract tests for every Directory implementation. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { NodeId } from '../../src/domain/ids.ts';
import { actorId } from '../../src/domain/ids.ts';
import type { Directory } from '../../src/ports/directory.ts';
import { until } from '../support/until.ts';

export interface DirectoryNetwork {
	/** At least four connected nodes. */
	readonly nodes: readonly { readonly id: NodeId; readonly directory: Directory }[];
	close(): Promise<void>;
}

const miner = actorId(1000);

async function find(directory: Directory, timeoutMs = 30_000): Promise<NodeId[]> {
	return (await directory.find(miner, timeoutMs)).toSorted();
}

export function directoryCompliance(name: string, open: () => Promise<DirectoryNetwork>): void {
	test(`${name}: every node finds the other holders of a miner`, async (t) => {
		const network = await open();
		t.after(() => network.close());
		const [a, b, ...others] = network.nodes;
		assert.ok(a !== undefined && b !== undefined && others.length >= 2);
		a.directory.provide(miner, true);
		b.directory.provide(miner, true);
		for (const { directory } of others) {
			await until('both holders', async () => (await find(directory)).join() === [a.id, b.id].sort().join());
			assert.deepEqual(await directory.find(actorId(1001), 30_000), []);
		}
		assert.deepEqual(await find(a.directory), [b.id], 'a node does not find itself');
	});

	test(`${name}: a lookup that times out does not reject`, async (t) => {
		const network = await open();
		t.after(() => network.close());
		const [a] = network.nodes;
		assert.ok(a !== undefined);
		assert.deepEqual(await find(a.directory, 0), []);
	});
}
