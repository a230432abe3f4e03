import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Hono } from 'hono';
import { limits } from '../../../../../src/domain/limits.ts';
import { startStop } from '../../../../../src/node/operations/control/stop.ts';
import { silentLog } from '../../../../support/silent-log.ts';

/** An idle node with `calls` open calls. */
function running(calls) {
	const node = { calls, now: 0, refuses: false, isDraining: false, stopped: false };
	const routes = new Hono();
	let poll = () => {};
	const parts = {
		clock: { now: () => node.now },
		log: silentLog,
		core: { load: () => ({ jobs: [], busySlots: 0, isDraining: node.isDraining }), holdsOnlyCopy: () => false },
		enqueue: ({ type }) => Object.assign(node, { isDraining: type === 'drain' }),
		tasks: {
			every: (_name, _ms, task) => {
				poll = task;
			},
		},
		control: { routes },
	};
	const service = { drain: () => Object.assign(node, { refuses: true }), openCalls: () => node.calls };
	const signal = startStop(
		parts,
		service,
		() => Object.assign(node, { stopped: true }),
		() => (node.isMarked = true),
	);
	const post = async (path) => (await routes.request(path, { method: 'POST' })).json();
	const wait = (ms) => {
		for (const end = node.now + ms; node.now < end; poll()) node.now += limits.operationsPollMs;
	};
	return { node, signal, post, wait };
}

test('a signal stops a node without callers at once', () => {
	const { node, signal } = running(0);
	signal();
	assert.ok(node.stopped);
});

test('a signal, `stop` and a drain refuse new calls, and keep the slots until the last proof is delivered', async () => {
	for (const begin of [({ signal }) => signal(), ({ post }) => post('/stop'), ({ post }) => post('/drain')]) {
		const { node, wait, ...ways } = running(1);
		await begin(ways);
		wait(60_000);
		node.calls = 0;
		wait(limits.operationsPollMs);
		assert.deepEqual([node.refuses, node.isMarked, node.isDraining, node.stopped], [true, true, false, false]);
		wait(5000);
		assert.ok(node.stopped);
	}
});

test('a call that never ends delays a stop only up to its bound', async () => {
	for (const [begin, ms] of [
		[({ signal }) => signal(), limits.requestStopMs],
		[({ post }) => post('/drain'), limits.requestMs],
	]) {
		const { node, wait, ...ways } = running(1);
		await begin(ways);
		wait(ms - 1000);
		assert.ok(!node.stopped);
		wait(5000);
		assert.ok(node.stopped);
	}
});

test('`stop --force` ends the wait of a drain', async () => {
	const { node, post } = running(2);
	assert.deepEqual(await post('/drain'), { proofs: 0, requests: 2 });
	await post('/stop?force');
	assert.ok(node.stopped);
});
