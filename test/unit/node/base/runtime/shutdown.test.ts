import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Shutdown } from '../../../../../src/node/base/runtime/shutdown.ts';
import { memoryLog } from '../../../../support/memory-log.ts';

function shutdown() {
	const closed: string[] = [];
	const log = memoryLog();
	return { shutdown: new Shutdown(log, async () => void closed.push('closed')), closed, log };
}

test('a fatal error during startup throws at the next check and leaves closing to the caller', () => {
	const { shutdown: node, closed } = shutdown();
	node.check();
	const reason = new Error('the loop broke');
	node.fail(reason);
	assert.throws(() => node.check(), reason);
	assert.throws(() => node.running(), reason);
	assert.deepEqual(closed, []);
});

test('a stop during startup throws its reason and logs no error', () => {
	const { shutdown: node, closed, log } = shutdown();
	const reason = new Error('told');
	node.stop(reason);
	assert.throws(() => node.running(), reason);
	assert.deepEqual([closed, log.entries], [[], []]);
});

test('a running node closes once, for the first reason', async () => {
	const { shutdown: node, closed } = shutdown();
	node.running();
	const reason = new Error('the disk is gone');
	node.fail(reason);
	node.fail(new Error('and then this'));
	node.stop(new Error('told'));
	await assert.rejects(node.ended, reason);
	assert.deepEqual(closed, ['closed']);
});

test('a graceful shutdown resolves after everything is closed', async () => {
	const { shutdown: node, closed } = shutdown();
	node.running();
	node.stop(new Error('told'));
	node.fail(new Error('what closing brings with it'));
	await node.ended;
	assert.deepEqual(closed, ['closed']);
});
