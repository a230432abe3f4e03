import assert from 'node:assert/strict';
import { test } from 'node:test';
import { neighboursOf } from '../../../src/domain/neighbours.ts';

test('neighbours are mutual and few, and they connect the mesh and each site by itself', () => {
	for (const size of [31, 32, 48, 64, 125, 200]) {
		for (const sites of [1, 2, 7, size]) {
			const peers = Array.from({ length: size }, (_, i) => ({ id: `${1000 + i}`, site: `${i % sites}` }));
			const graph = new Map(peers.map(({ id }) => [id, neighboursOf(id, peers)]));
			for (const [id, others] of graph) {
				assert.ok(others.size >= 4 && others.size <= 6);
				for (const other of others) assert.ok(graph.get(other).has(id));
			}
			for (const part of [peers, ...Map.groupBy(peers, ({ site }) => site).values()]) {
				const ids = new Set(part.map(({ id }) => id));
				const reached = new Set([part[0].id]);
				for (const id of reached) for (const other of graph.get(id).intersection(ids)) reached.add(other);
				assert.equal(reached.size, part.length, `${size} members at ${sites} sites`);
			}
		}
	}
});
