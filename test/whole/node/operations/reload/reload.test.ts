/** An operator edits the config of a node that is proving. test/integration/reload.test.ts has the real process. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { Disk } from '../../../../sim/whole/fakes/disk.ts';
import { webhookOf } from '../../../../sim/whole/receivers.ts';
import {
	alarmsOf,
	assertPaidOnce,
	claimsOf,
	epochsOf,
	incidentsOf,
	TIMING,
	untilLanded,
	wasRaised,
} from '../../../../sim/whole/steps/deadline-steps.ts';
import { isLogged, json, run } from '../../../../sim/whole/steps/operator-steps.ts';
import { World } from '../../../../sim/whole/world.ts';

const MINER = 1100;

test('a reload', async (t) => {
	using world = await World.start({
		...TIMING,
		startEpoch: epochsOf(1).open,
		miners: [{ id: MINER, deadlines: { 3: [0, 1], 4: [2, 3] } }],
		machines: [
			{ name: 'main', roles: ['chain', 'submitter', 'prover', 'storage'], disks: { '/mnt/old': { [MINER]: [0, 1] } } },
		],
	});
	const [node] = world.machines;
	const file = node.home.paths.config;
	const set = (changes: object) => node.editConfig((config) => Object.assign(config, changes));

	await t.test('names its keys, and repeats those that need a restart', async () => {
		set({ log_level: 'warn', alerts: { webhook: [webhookOf('hook-secret')] }, recovery: { enabled: false } });
		set({ precheck: { sectors_per_minute: 0 }, rehearsal: { sectors: 1 }, spool: { max_bytes: '1 GiB' } });
		node.editConfig(({ submitter }) => Object.assign(submitter, { max_fee_fil: '7' }));
		const applied = [
			...['alerts.webhook', 'log_level', 'precheck.sectors_per_minute'],
			...['recovery.enabled', 'rehearsal.sectors', 'submitter.max_fee_fil'],
		];
		const restart = ['Not applied until the node restarts:', 'spool.max_bytes'];
		const lines = (await run(node, 'reload')).trim().split(/\n */);
		assert.deepEqual(lines, [`Reloaded ${file}.`, 'Applied:', ...applied, ...restart]);
		assert.deepEqual(await json(node, 'reload'), {
			file,
			applied: [],
			needsRestart: ['spool.max_bytes'],
			overrides: [],
		});
		set({ spool: {} });
	});

	await t.test('changes nothing if the config names a missing file, and SIGHUP then raises an alarm', async () => {
		const useToken = (path: string) => node.editConfig(({ chain }) => Object.assign(chain, { token_file: path }));
		useToken(join(world.folder, 'none'));
		set({ alerts: {} });
		assert.equal((await json(node, 'reload', 1)).error.code, 'config-path');
		useToken(node.tokenFile);
		set({ log_level: 'loud' });
		await run(node, 'reload', 3);
		assert.deepEqual(await alarmsOf(node, 'reload-failed'), []);
		node.hangUp();
		const { detail } = await world.until('the alarm', async () => (await incidentsOf(node, 'reload-failed'))[0]);
		assert.match(detail, /log_level: expected one of/);
		const before = world.notifications.length;
		await node.post('/alerts/test');
		assert.ok(world.notifications.length > before, 'the receiver stays');
		set({ log_level: 'warn' });
	});

	await t.test('moves the sectors to another path during a proof, and none looks lost', async () => {
		node.hardware.proveMs = 10 * TIMING.epochMs;
		await world.skipTo(epochsOf(3).open);
		const isProving = async () => (await claimsOf(node))[0]?.holders[0]?.phase === 'prove';
		await world.until('the proof starts', isProving);
		node.disks.push(new Disk('/mnt/larger', { [MINER]: [0, 1, 2, 3] }));
		set({ storage: { paths: ['/mnt/old', '/mnt/larger'] } });
		assert.deepEqual((await json(node, 'reload')).applied, ['alerts.webhook', 'storage.paths']);
		assert.deepEqual(await alarmsOf(node, 'reload-failed'), []);
		set({ storage: { paths: ['/mnt/larger'] } });
		await run(node, 'reload');
		await world.until('the new sectors', async () => (await node.get('/status')).sectors === 4);
		node.disks[0].outage = 'unmounted';
		assert.ok(await isProving());
		for (const deadline of [3, 4]) {
			await untilLanded(world, [MINER], deadline);
			await assertPaidOnce(world, deadline, 1);
		}
		assert.ok(isLogged(world, 'the storage paths have changed'));
		for (const text of ['no longer on this machine', 'hook-secret']) assert.equal(isLogged(world, text), false, text);
		assert.equal(wasRaised(world, 'storage-unavailable'), false);
	});
});
