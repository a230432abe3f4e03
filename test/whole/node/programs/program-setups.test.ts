/** What the mesh reads about a lotus-miner, and what it makes of a reading that is incomplete or has changed. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { Layout, MachineLayout } from '../../../sim/whole/layout.ts';
import type { LotusMiner } from '../../../sim/whole/programs/lotus.ts';
import {
	complete,
	DUE,
	expectNext,
	expectNone,
	inject,
	SECTORS,
	startHealthy,
	statesOf,
} from '../../../sim/whole/steps/monitored.ts';
import type { World } from '../../../sim/whole/world.ts';
import { LONG } from '../../../support/sweep.ts';

const MINER = { id: 1000, mode: 'watch', deadlines: { [DUE]: SECTORS } } as const;
const DISKS = { '/a': { 1000: [1, 2, 3] }, '/b': { 1000: [4] } };
const ONE: MachineLayout = { ...complete('one'), roles: ['chain', 'storage', 'prover'], disks: DISKS };
const ADAPTER: MachineLayout = { name: 'adapter', roles: ['prover'], hasAdapter: true };

const start = (machines: readonly MachineLayout[], more: Partial<Layout> = {}): Promise<World> =>
	startHealthy(machines, { caller: 'lotus', miners: [MINER], epochMs: 5000, ...more });
const lotusOf = (world: World): LotusMiner => world.callers[0] as LotusMiner;

test('`mode watch` is refused for DisableWindowPoSt, which holds until lotus-miner restarts without it', async () => {
	using world = await start([{ ...complete('one'), hasAdapter: true }], { miners: [{ ...MINER, mode: 'standby' }] });
	const lotus = lotusOf(world);
	const node = world.machine('one');
	await world.setMode(1000, 'active');
	writeFileSync(join(lotus.repo, 'config.toml'), '[Subsystems]\nDisableWindowPoSt = true');
	lotus.server.restart();
	await expectNone(world, 6);
	assert.doesNotMatch((await node.cli('mode')).stdout, /has its WindowPoSt off/);
	assert.match((await node.cli('mode', 'f01000', 'watch')).stderr, /DisableWindowPoSt = false.*add --force/s);
	assert.match(
		(await node.cli('mode', 'f01000', 'watch', '--force')).stdout,
		/has its WindowPoSt off.*DisableWindowPoSt = false/,
	);
	await expectNext(world, 'critical requests-missing');

	writeFileSync(join(lotus.repo, 'config.toml'), '');
	await node.restart();
	await world.epochs(12);
	assert.deepEqual(await statesOf(world), ['at-risk']);
	lotus.server.restart();
	await expectNext(world, 'resolved requests-missing');
});

test('active mode after DisableWindowPoSt is a take-over, and no rescue', async () => {
	using world = await start([{ ...complete('one'), hasRecord: true }], { miners: [{ ...MINER, mode: 'standby' }] });
	await world.setMode(1000, 'shadow');
	writeFileSync(join(lotusOf(world).repo, 'config.toml'), '[Subsystems]\nDisableWindowPoSt = true');
	await expectNext(world, 'critical requests-missing');
	const row = JSON.parse((await world.machine('one').cli('mode', 'f01000', 'active', '--json')).stdout);
	assert.deepEqual([row.needsRescue, row.rescuedFrom], [true, undefined]);
});

test(
	'the config of lotus-miner is read from its repo, even while the calls for its stores and workers fail',
	LONG,
	async () => {
		using world = await start([ONE, ADAPTER], { hasNoBuiltin: true });
		const lotus = lotusOf(world);
		const adapter = world.machine('adapter');
		for (const method of ['WorkerStats', 'StorageLocal', 'StorageList']) delete lotus.server.methods[method];
		lotus.writeRepo();
		adapter.editConfig((config) => Object.assign(config.lotus_worker, { repos: [lotus.repo] }));
		await adapter.restart();
		await world.untilHealthy();
		await inject(world, 'lotus-token-changed f01000');
		assert.match((await expectNext(world, 'critical adapter-disconnected')).text, /DisableBuiltinWindowPoSt is set/);
	},
);

test('a sector that was moved by hand is at risk, and one that Lotus has moved itself is not', LONG, async () => {
	using world = await start([ONE, ADAPTER]);
	const [a, b] = world.machine('one').disks;
	const entries = (sectors: number[]) => sectors.map((number) => ({ Miner: 1000, Number: number, SectorFileType: 6 }));
	const declare = (): void => {
		const index = { '/a': entries(a.sectors(1000)), '/b': entries(b.sectors(1000)) };
		lotusOf(world).server.methods.StorageList = () => index;
	};
	const move = (sector: number): void => {
		b.write(1000, [sector]);
		a.delete(1000, [sector]);
	};
	move(3);
	declare();
	// The pause between routine readings of the index grows meanwhile, so only the next move can cause a reading.
	assert.equal(await world.find(async () => (await statesOf(world)).includes('at-risk'), 50), undefined);

	move(2);
	await world.until('at risk', async () => (await statesOf(world)).join() === 'at-risk', 12);
	const { text } = await expectNext(world, 'critical sectors-at-risk');
	assert.match(text, /`lotus-miner storage redeclare --all.*1 sector of f01000 \(2\).*\/b on one/s);
	declare();
	await world.until('safe', async () => (await statesOf(world)).join() === 'safe', 8);
});

test('restored sectors are at risk until lotus-miner forgets their hung store', async () => {
	using world = await start([{ ...ONE, hasAdapter: true }]);
	const lotus = lotusOf(world);
	lotus.server.methods.StorageLocal = () => ({ '/a': '/a', '/b': '/b' });
	world.machine('one').disks[1].write(1000, [1, 2, 3]);
	lotus.redeclare();
	await inject(world, 'mount-hangs /a');
	await world.epochs(30);
	assert.deepEqual(await statesOf(world), ['at-risk']);
	assert.match(
		(await world.machine('one').cli('alerts', 'show', '--all')).stdout,
		/remove that one from storage\.json/,
	);
	lotus.unlisted.add('/a');
	lotus.server.restart();
	await world.until('safe', async () => (await statesOf(world)).join() === 'safe', 12);
});

test('a store that lotus-miner attaches does not show as an edit that needs a reload', async () => {
	using world = await start([{ ...ONE, hasAdapter: true }]);
	const lotus = lotusOf(world);
	const node = world.machine('one');
	node.editConfig((config) => delete config.storage.paths);
	lotus.unlisted.add('/b');
	lotus.writeRepo();
	await node.restart();
	lotus.unlisted.clear();
	lotus.writeRepo();
	await world.epochs(6);
	assert.deepEqual((await node.get('/reload')).applied, []);
});
