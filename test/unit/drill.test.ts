/** The drill's judgement must be able to fail. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkCommands, Operator } from '../long/drill/operator.ts';
import { summarize } from '../long/drill/run.ts';
import { namesCause } from '../long/drill/trial.ts';

test('a notification names a cause only with its code and all its names', () => {
	const sent = { status: 'firing', code: 'spool-unusable', text: '/spool on prover-1 is full' };
	const names = (change) => namesCause({ codes: ['spool-unusable'] }, ['prover-1', /full/], { ...sent, ...change });
	assert.equal(names({}), true);
	for (const change of [{ status: 'resolved' }, { code: 'slot-fails' }, { text: '/spool on prover-2 is full' }]) {
		assert.equal(names(change), false);
	}
});

test('a fix fails with a placeholder or a command that the CLI refuses', () => {
	checkCommands('Start it, or run `poster-node roster remove prover-1`.');
	assert.throws(() => checkCommands('Run `poster-node roster remove NAME`.'), /placeholder/);
	assert.throws(() => checkCommands('Run `lotus send f01000 AMOUNT`.'), /placeholder/);
	assert.throws(() => checkCommands('Run `poster-node roster remove`.'), /refuses/);
});

test('the operator restarts a node only if the fix says so', async () => {
	const restarted = [];
	const rig = { restart: (name) => restarted.push(name) };
	await assert.rejects(new Operator(rig, 'Replace the file.').restarts('a'), /does not say/);
	await new Operator(rig, 'Replace the file and restart.').restarts('b');
	assert.deepEqual(restarted, ['b']);
});

test('a skipped case never counts as passed', () => {
	const skipped = { case: 'spool-full', isFault: true, ok: false, skipped: 'no tmpfs' };
	const passed = { case: 'firewall', isFault: true, ok: true, namedInTime: true, cleared: true, notifications: [''] };
	assert.equal(summarize([skipped]).ok, false);
	assert.deepEqual(summarize([skipped, passed]), {
		...{ ok: true, faults: 1, attached: 0, namedInTime: 1, cleared: 1, notifications: 1, falseAlarms: 0 },
		skipped: [{ case: 'spool-full', reason: 'no tmpfs' }],
	});
	assert.equal(summarize([skipped, passed].map((row) => ({ ...row, isAttached: true }))).attached, 1);
});
