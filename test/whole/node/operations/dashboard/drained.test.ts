import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Alarms } from '../../../../../src/node/operations/dashboard/page/alarms.ts';
import { FullNodes } from '../../../../../src/node/operations/dashboard/page/connections.ts';
import { Nodes, Storage } from '../../../../../src/node/operations/dashboard/page/machines.ts';
import { ProcessClock } from '../../../../sim/whole/fakes/time.ts';
import { incidentsOf } from '../../../../sim/whole/steps/deadline-steps.ts';
import { CHAIN, inject, PROVER, startHealthy, storage } from '../../../../sim/whole/steps/monitored.ts';
import { run } from '../../../../sim/whole/steps/operator-steps.ts';
import { sectionText } from '../../../../support/page-text.ts';

const CRASHED = /not responding|unreachable|\bdown\b/i;

const untilDown = (world, machine, count) =>
	world.until('the alarms', async () => (await incidentsOf(machine, 'member-down')).length === count);

async function snapshotOf(world, machine) {
	const url = new URL((await machine.get('/dashboard')).url);
	const request = { method: 'GET', headers: { authorization: `Bearer ${url.hash.slice(1)}` }, body: Buffer.alloc(0) };
	const from = { host: machine.host, clock: new ProcessClock(world.time) };
	const { body } = await world.time.during(world.web.send(from, new URL('api/snapshot', url), request));
	return JSON.parse(Buffer.from(body).toString());
}

test('no report calls a drained node down', async () => {
	using world = await startHealthy([CHAIN, PROVER, { ...storage('disks'), roles: ['chain', 'storage'] }]);
	const chain = world.machine('chain');
	await run(world.machine('disks'), 'stop --drain');
	await untilDown(world, chain, 1);

	const snapshot = await snapshotOf(world, chain);
	const texts = { banner: snapshot.verdict.reason };
	for (const section of [Nodes, FullNodes, Storage]) texts[section.name] = sectionText(section, snapshot);
	for (const command of ['status', 'nodes', 'doctor']) {
		const lines = (await chain.cli(command)).stdout.replaceAll('member-down', '').split('\n');
		texts[command] = lines.filter((line) => /\bdisks\b/.test(line)).join('\n');
	}
	for (const [name, text] of Object.entries(texts)) {
		assert.match(text, /drained/i, name);
		assert.doesNotMatch(text, CRASHED, `${name}: ${text}`);
	}
});

test('a drain and a crash do not look like a broken network, and each has its time to return', async () => {
	using world = await startHealthy([CHAIN, PROVER, storage('disks')]);
	const chain = world.machine('chain');
	await run(world.machine('prover'), 'stop --drain');
	const reason = async () => (await chain.get('/verdicts')).verdicts[0].reason;
	await world.until('the drain', async () => /^prover was drained\. An alarm follows/.test(await reason()), 3);

	await inject(world, 'storage-killed disks');
	await untilDown(world, chain, 2);
	const text = sectionText(Alarms, await snapshotOf(world, chain));
	assert.doesNotMatch(text, /reaches no other member/);
	assert.equal(text.match(/It must be back within/g)?.length, 2, text);
});
