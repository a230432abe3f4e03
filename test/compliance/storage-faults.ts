/** What a `VanillaSource` reports when its files fail. The node's alarms and its advice depend on these answers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { VanillaRequest } from '../../src/codec/mesh/vanilla.ts';
import type { VanillaSource } from '../../src/ports/vanilla.ts';
import { until } from '../support/until.ts';

const EXPECTED = {
	unmounted: { failure: 'unavailable', detail: /^\/.* is it mounted/, isListed: true, problem: /is it mounted/ },
	'no-replica': { failure: 'missing', detail: /./, isListed: false },
	'no-cache': { failure: 'missing', detail: /^no replica or no cache/, isListed: false },
	truncated: { failure: 'short', detail: /^\/.*\/sealed\/s-t0/, isListed: true },
	corrupt: { failure: 'failed', detail: /^\/.*\/sealed\/.*: the replica or its tree is corrupt$/, isListed: true },
} as const;

export interface StorageSubject {
	/** It has one storage path. */
	readonly source: VanillaSource;
	/** Asks for one healthy sector. */
	readonly request: VanillaRequest;
	/** Harms that sector or its path. */
	harm(kind: keyof typeof EXPECTED): unknown;
}

const never = new AbortController().signal;

export function storageFaultCompliance(name: string, open: () => Promise<StorageSubject>): void {
	for (const [kind, { failure, detail, isListed, problem }] of Object.entries(EXPECTED)) {
		test(`${name}: ${kind} makes a sector ${failure}, and it ${isListed ? 'stays' : 'is no longer'} listed`, async (t) => {
			const { source, request, harm } = await open();
			t.after(() => source.close());
			const scan = async () => {
				const { pages, problems } = await source.holdings(request.miner);
				return { isListed: pages.get(0).has(request.sectors[0].number), problems };
			};
			assert.deepEqual(await scan(), { isListed: true, problems: [] });
			await harm(kind);
			const [result] = await Array.fromAsync(source.generate(request, never));
			assert.equal(result.failure, failure);
			assert.match(result.detail, detail);
			let found: Awaited<ReturnType<typeof scan>>;
			await until('a scan shows the change', async () => {
				found = await scan();
				return found.isListed === isListed && found.problems.length === Number(problem !== undefined);
			});
			for (const one of found.problems) {
				assert.equal(one.kind, 'unavailable');
				assert.match(one.reason, problem);
			}
		});
	}

	test(`${name}: a sector with another commitment names its own`, async (t) => {
		const { source, request } = await open();
		t.after(() => source.close());
		const [{ number, commR }] = request.sectors;
		const sectors = [{ number, commR: '01'.padEnd(64, '0') }];
		const [{ detail }] = await Array.fromAsync(source.generate({ ...request, sectors }, never));
		assert.match(detail, new RegExp(`^/.*comm_r ${commR}$`));
	});
}
