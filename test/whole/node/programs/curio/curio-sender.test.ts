/** A new sender beside Curio, between the owner's signature and its entry in the roster. */
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { complete, DUE, expectNext, SECTORS, startHealthy, statesOf } from '../../../../sim/whole/steps/monitored.ts';
import { FIL } from '../../../../support/programs/daemon.ts';

test('Curio is not expected to pay from a sender that any member has created', async () => {
	const machines = [
		{ ...complete('one'), roles: ['chain', 'storage'], hasRecord: true },
		{ name: 'two', roles: ['chain'] },
	];
	const miners = [{ id: 1000, mode: 'watch', deadlines: { [DUE]: SECTORS } }];
	using world = await startHealthy(machines, { caller: 'curio', miners, epochMs: 10_000 });
	const { chain } = world;
	await chain.call('Devnet.SetBalance', chain.workerOf(1000), `${100n * FIL}`);
	// As an ordinary control address, it would be picked, and could not cover Curio's fee limit.
	await chain.call('Devnet.SetBalance', chain.senderOf(1000), `${2n * FIL}`);
	await expectNext(world, 'critical sender-refused');

	const two = world.machine('two');
	const keys = join(two.home.paths.root, 'keys');
	mkdirSync(keys);
	writeFileSync(join(keys, 'f01000.key'), chain.exportSender(1000), { mode: 0o600 });
	await expectNext(world, 'resolved sender-refused');
	assert.deepEqual(await statesOf(world), ['safe']);
});
