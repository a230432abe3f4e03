import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sectorsLostWithMachine } from '../../../../../../../src/node/monitoring/observations/sectors/reports/holders.ts';
import { holder, localMiners, partition } from '../../../../../../support/local-miners.ts';

const SECTORS = [1, 2];

async function storageNode(name: string, address: string, id: string, mount) {
	const node = holder(name, { path: '/store', id, sectors: SECTORS });
	await node.sectors.findMounts({ networkMounts: async () => new Map(mount === 'local' ? [] : [['/store', mount]]) });
	return Object.assign(node, { profile: { machine: { addresses: [address], proxies: [] } } });
}

for (const [rule, ofServer, ofMain, mainId, lost] of [
	["a mount needs the machine with its server's address", 'local', { server: '192.0.2.1' }, null, 2],
	['a mount without a server needs the machine with the same store', 'local', { server: null }, 'a', 2],
	['two mounts of one file server are spares for each other', { server: '192.0.2.9' }, { server: '192.0.2.9' }, 'a', 0],
	['a mounted mirror is a spare', 'local', { server: '192.0.2.9' }, 'b', 0],
	['a local mirror is a spare, even with a copied id', 'local', 'local', 'a', 0],
] as const) {
	test(rule, async () => {
		const nodes = [
			await storageNode('server', '192.0.2.1', 'a', ofServer),
			await storageNode('main', '192.0.2.2', mainId, ofMain),
		];
		const miners = localMiners({ 3: [partition(SECTORS)] }, nodes);
		await miners.pass(1);
		const { summary } = miners.report();
		assert.deepEqual(
			nodes.map(({ name }) => sectorsLostWithMachine(summary, name)),
			[lost, 0],
		);
		assert.deepEqual(summary.lostWith, {}, 'either node can serve the sectors while both machines run');
	});
}
