import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readStores } from '../../../../../src/node/programs/curio/stores.ts';

const TARGET = { href: 'http://curio.invalid:12300/rpc/v0', label: 'curio' };
const METRICS = `# TYPE curio_stor_capacity_bytes gauge
curio_stor_capacity_bytes{can_seal="false",can_store="true",id="long-term"} 1.8e+13
curio_stor_capacity_bytes{can_seal="true",can_store="false",id="scratch"} 4e+12
curio_stor_capacity_bytes{can_seal="false",can_store="false",id="read-only"} 1.8e+13
curio_stor_used_bytes{can_seal="false",can_store="true",id="long-term"} 0
`;

const read = (status: number) =>
	readStores(TARGET, { post: async () => ({ status, body: Buffer.from(METRICS) }) }, new AbortController().signal);

test('a Curio machine serves the stores in its metrics, except those that only seal', async () => {
	assert.deepEqual(await read(200), ['long-term', 'read-only']);
});

test('the stores of a machine that refuses its metrics are unknown', async () => {
	assert.equal(await read(403), null);
});
