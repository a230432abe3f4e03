/** The drill's judgement must be able to fail. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkCommands, Operator } from './operator.ts';
import { namesCause } from './trial.ts';

test('a notification names a cause only with its code and all its names', () => {
	const sent = { status: 'firing', code: 'spool-unusable', text: '/spool on prover-1 is full' };
	const names = (change) => namesCause(['spool-unusable'], ['prover-1', /full/], { ...sent, ...change });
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

test('the operator takes a step only if the fix says so', async () => {
	const steps = [];
	const operator = new Operator(undefined, 'Replace the file.');
	await assert.rejects(
		operator.told(/restart/, () => steps.push('restart')),
		/does not say/,
	);
	await assert.rejects(operator.runs('reload', 'a'), /has no command/);
	await operator.told(/Replace/, () => steps.push('replace'));
	assert.deepEqual(steps, ['replace']);
});
