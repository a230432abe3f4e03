/** What a member without a full node learns about sectors that cannot be proven. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RISK_DELAY_EPOCHS } from '../../../../../../src/node/monitoring/observations/sectors/miner-watch.ts';
import {
	CHAIN,
	inject,
	layoutOf,
	NOTICE_EPOCHS,
	PROVER,
	SECTOR_BYTES,
	startHealthy,
} from '../../../../../sim/whole/steps/monitored.ts';
import { World } from '../../../../../sim/whole/world.ts';

const MINER = { id: 1000, deadlines: { 20: [1, 2], 25: [3], 29: [4] } };
const disksWith = (b: number[]) =>
	({ name: 's1', roles: ['storage'], disks: { '/a': { 1000: [1, 2] }, '/b': { 1000: b } } }) as const;
const start = () => startHealthy([CHAIN, disksWith([3, 4]), PROVER], { miners: [MINER] });

const incidentsOn = async (world: World, code: string) =>
	(await world.machine('prover').get('/alerts')).incidents.filter((incident) => incident.code === code);
const raised = (world: World, code = 'sectors-at-risk') =>
	world.until(code, async () => (await incidentsOn(world, code))[0], NOTICE_EPOCHS);
const cleared = (world: World) =>
	world.until('the alarm ends', async () => (await incidentsOn(world, 'sectors-at-risk')).length === 0, NOTICE_EPOCHS);

/** Does what `poster-node check` does. */
async function check(world: World, deadline: number) {
	const lines = await world.machine('prover').post('/check', { deadline });
	return JSON.parse(lines.trim().split('\n').at(-1)).report;
}

test('an unavailable path raises an alarm with miner, sectors, node, path, power and time, until it returns', async () => {
	using world = await start();
	const repair = await inject(world, 'disk-unmounted /b');
	const { epochsLeft, detail, ...incident } = await raised(world);
	const place = { miners: ['f01000'], node: 's1', path: '/b' };
	assert.partialDeepStrictEqual(incident, { ...place, count: 2, powerBytes: 2 * SECTOR_BYTES, deadline: 25 });
	assert.match(detail, /\(3-4\)/);
	const { open, close } = world.chain.deadline(1000, 25);
	const last = world.chain.height + epochsLeft;
	assert.ok(last > open && last < close, `${epochsLeft}`);
	await repair();
	await cleared(world);
});

test('the alarm names the last place of the sectors, and its fix fits the cause', async () => {
	using world = await start();
	for (const [fault, fix] of [
		['sector-truncated /a f01000', /^On s1, `poster-node sectors repair 1 --miner f01000` .* s-t01000-1 to \/a /],
		['sector-unreadable /a f01000', /^On s1, .* \/a setfacl -R -m \S+ sealed cache /],
		['disk-unreadable /a', /^On s1, .* \/a setfacl -R -m \S+ sealed cache /],
		['disk-emptied /a', /^On s1, `poster-node sectors repair 1 2 --miner f01000` .* s-t01000-1 to \/a /],
		['mount-stale /a', /^Restore the mount or disk of \/a on s1/],
	] as const) {
		const repair = await inject(world, fault);
		await check(world, 20);
		const incident = await raised(world);
		assert.partialDeepStrictEqual(incident, { node: 's1', path: '/a' }, fault);
		assert.match(incident.fix, fix);
		await repair();
		await cleared(world);
	}
});

test('the alarm for sectors that were never seen names the empty path', async () => {
	const empty = { ...disksWith([]), disks: { '/a': { 1000: [1, 2] }, '/b': {} } };
	using world = await World.start(layoutOf([CHAIN, empty, PROVER], { miners: [MINER] }));
	assert.partialDeepStrictEqual(await raised(world), { count: 2, node: 's1', path: '/b' });
});

test('sectors that move to a path which the node may not read are not called lost', async () => {
	using world = await startHealthy(
		[CHAIN, { ...disksWith([]), disks: { '/a': { 1000: [1, 2, 3, 4] }, '/b': {} } }, PROVER],
		{ miners: [MINER] },
	);
	const [old, added] = world.machine('s1').disks;
	const before = world.notifications.length;
	added.outage = 'denied';
	added.write(1000, [1, 2]);
	old.delete(1000, [1, 2]);
	assert.match((await raised(world)).fix, /\/b setfacl -R /);
	await world.find(() => false, NOTICE_EPOCHS);
	const sent = world.notifications.slice(before);
	assert.equal(sent.length, 1);
	assert.doesNotMatch(JSON.stringify(sent), /backup/);
	added.outage = undefined;
	await cleared(world);
});

test('a storage node that stays down raises one alarm, and a restart raises none', async () => {
	using world = await start();
	const s1 = world.machine('s1');
	const isRaised = async () => (await incidentsOn(world, 'sectors-at-risk')).length > 0;
	s1.kill();
	assert.equal(await world.find(isRaised, RISK_DELAY_EPOCHS - 1), undefined);
	await s1.start();
	assert.equal(await world.find(isRaised, 2 * RISK_DELAY_EPOCHS), undefined);
	s1.kill();
	assert.match((await raised(world)).fix, /^Start the node or its service on s1/);
	assert.partialDeepStrictEqual(await incidentsOn(world, 'sectors-at-risk'), [{ count: 4, node: 's1', path: '/a,/b' }]);
	await s1.start();
	await cleared(world);
});

test('a restart of the storage node neither ends the alarm about a damaged sector nor revives it after the repair', async () => {
	const quiet = { precheck: { sectors_per_minute: 0 } };
	const machines = [
		{ ...CHAIN, config: quiet },
		disksWith([3, 4]),
		{ ...PROVER, config: { rehearsal: { enabled: false } } },
	];
	using world = await World.start(layoutOf(machines, { miners: [MINER] }));
	await world.epochs(5);
	const repair = await inject(world, 'sector-overwritten /a f01000');
	assert.partialDeepStrictEqual(await check(world, 20), { good: 1, bad: 1 });
	await raised(world);
	await world.epochs(2);
	await world.machine('s1').restart();
	await world.epochs(5);
	assert.match((await raised(world)).detail, /a check failed: .* the replica or its tree is corrupt/);
	await repair();
	await cleared(world);
	await world.epochs(2);
	await world.machine('s1').restart();
	await world.epochs(5);
	assert.deepEqual(await incidentsOn(world, 'sectors-at-risk'), []);
});

test('a faulty sector is reported with its partition, also after a restart, and no longer counts as at risk', async () => {
	using world = await start();
	await inject(world, 'sector-deleted /a f01000');
	await world.skipTo(world.chain.deadline(1000, 20).close + 1);
	await world.machine('chain').restart();
	await world.epochs(RISK_DELAY_EPOCHS);
	assert.partialDeepStrictEqual(await raised(world, 'sectors-faulty'), { count: 2, powerBytes: 2 * SECTOR_BYTES });
	assert.deepEqual(await incidentsOn(world, 'sectors-at-risk'), []);
	assert.deepEqual((await world.machine('prover').post('/faults')).faults, [
		{ miner: 'f01000', deadline: 20, partition: 0, sectors: [1, 2], recovering: [] },
	]);
});

test('every member learns the latest speed of each path, and the quality-adjusted power', async () => {
	using world = await start();
	const summary = async () => (await world.machine('prover').get('/miners')).miners[0];
	for (const readMs of [2, 20]) {
		world.machine('s1').disks[1].readMs = readMs;
		await world.until('the speed arrives', async () => (await summary()).paths[1].speed?.readMs === readMs);
	}
	assert.equal((await summary()).qualityAdjustedBytes, 4 * SECTOR_BYTES);
});

test('pre-checks find a damaged sector long before its deadline, without the rehearsal', async () => {
	const machines = [CHAIN, disksWith([3, 4]), { ...PROVER, config: { rehearsal: { enabled: false } } }];
	using world = await World.start(layoutOf(machines, { miners: [MINER] }));
	await inject(world, 'sector-overwritten /b f01000');
	assert.partialDeepStrictEqual(await raised(world), { count: 1, path: '/b', deadline: 25 });
});
