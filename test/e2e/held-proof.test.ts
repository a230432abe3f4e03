/** Three miners each lose one disk before a deadline. One disk is given up, one returns, and one is left to the mesh. */
import assert from 'node:assert/strict';
import { mkdir, rename, rm } from 'node:fs/promises';
import { test } from 'node:test';
import { limits } from '../../src/domain/limits.ts';
import type { Role } from '../../src/domain/roster.ts';
import { cli } from '../support/cli.ts';
import { epochsOf, MeshBench, SETTLE_EPOCHS } from '../support/mesh-bench.ts';

const [GIVEN_UP, RETURNS, LEFT] = [1000, 1001, 1002];
const MINERS = [GIVEN_UP, RETURNS, LEFT];
/** The longest epoch at which the provers wait only the least time for missing sectors. */
const EPOCH_MS = limits.missingLeastMs / limits.missingEpochs;

test('a proof without a lost disk is made early, held, and then released, replaced or sent', async (t) => {
	const bench = await MeshBench.startWithStandIn(
		t,
		MINERS.map((id) => ({ id, deadlines: { 1: [0, 1] } })),
	);
	const { cluster } = bench;
	const { challenge, open, close } = epochsOf(1);
	const healthy = await bench.storage('healthy', Object.fromEntries(MINERS.map((id) => [id, [0]])));
	const disks = await Promise.all(MINERS.map((id) => bench.storage(`disk-${id}`, { [id]: [1] })));
	const member = (name: string, example: string, roles: Role[], config: object) => ({
		name,
		example,
		roles,
		slots: roles.includes('prover') ? 1 : 0,
		config: { ...config, epoch_ms: EPOCH_MS },
	});
	await bench.createMesh(
		bench.mesh([
			member('chain-1', 'chain-submitter', ['chain', 'submitter'], bench.chainConfig()),
			member('store-1', 'storage', ['storage'], { storage: { paths: [healthy, ...disks] } }),
			member('prover-1', 'prover', ['prover'], bench.standInConfig()),
			member('prover-2', 'prover', ['prover'], bench.standInConfig()),
		]),
	);
	await cluster.startNodes(['chain-1'], []);
	const bootstrap = (await cluster.node('chain-1').status()).addresses;
	await cluster.startNodes(['store-1', 'prover-1', 'prover-2'], bootstrap);
	const run = (name: string, ...args: string[]) => cli(...args, '--home', cluster.node(name).home.paths.root);
	const giveUp = async (name: string, ...args: string[]) =>
		JSON.parse((await run(name, 'sectors', 'give-up', ...args, '--json')).stdout);
	const alarms = async (wanted: string) =>
		(await cluster.node('chain-1').status()).alarms.filter(({ code }) => code === wanted);
	const held = (...miners: number[]) =>
		bench.waitFor(`the proofs of ${miners.join()} are held`, async () => {
			const subjects = (await alarms('proof-held')).map(({ subject }) => subject);
			return subjects.sort().join() === miners.map((id) => `f0${id}/1`).join();
		});
	const landedAt = async (miner: number): Promise<number> => {
		const { claims } = await cluster.node('chain-1').claims();
		return claims.find((row) => row.miner === `f0${miner}`)?.submission?.includedAt ?? -1;
	};
	const lands = (miner: number, lastEpoch: number) =>
		bench.mineUntil(`the proof of ${miner} lands`, async () => (await landedAt(miner)) >= 0, lastEpoch);

	await bench.waitFor('the chain node knows where the sectors are', async () => {
		const { miners = [] } = JSON.parse((await run('chain-1', 'sectors', '--json')).stdout);
		return miners.filter(({ oneHolder }) => oneHolder === 2).length === MINERS.length;
	});
	for (const disk of disks) {
		await rename(disk, `${disk}-away`);
		await mkdir(disk);
	}
	await bench.mineTo(challenge);
	await held(...MINERS);
	await bench.mineTo(open + limits.submitDelayEpochs);

	await bench.rule(t, 'one command covers several miners, and one unknown miner changes nothing', async () => {
		const all = ['sectors', 'give-up', '--miner', 'all', '--dry-run', '--node', 'store-1'];
		assert.match((await run('store-1', ...all)).stdout, /^Would give up 3 sectors of f01000, f01001 and f01002, 6 KiB/);
		const one = await run('store-1', ...all, '--path', disks[1]);
		assert.equal(one.code, 0);
		assert.match(one.stdout, /^Would give up 1 sector of f01001 .*\nSkipped f01000 and f01002: /s);
		assert.equal((await run('store-1', ...all, '--path', healthy)).code, 1);
		assert.equal((await giveUp('store-1', '--miner', '1000,9999', '--deadline', '1')).error.code, 'unknown-miner');
		assert.deepEqual((await giveUp('store-1')).givenUp, []);
		const checked = await run('chain-1', 'check', '--miner', '1000,1002', '--deadline', '1', '--strict', '--json');
		const bad = JSON.parse(checked.stdout).miners.map((report) => `${report.miner}: ${report.bad}`);
		assert.deepEqual([checked.code, bad], [1, ['f01000: 1', 'f01002: 1']]);
		const { stdout } = await run('prover-1', 'recover', '--miner', 'all');
		assert.equal(stdout, 'f01000, f01001 and f01002 have no faulty sectors.\n');
	});
	await bench.rule(
		t,
		'the alarm names the sectors, the path and the epoch, and its command sends the proof',
		async () => {
			const { facts } = (await alarms('proof-held')).find(({ subject }) => subject === `f0${GIVEN_UP}/1`);
			const sendEpoch = close - limits.doubtfulEpochs;
			assert.partialDeepStrictEqual(facts, {
				sectors: '1',
				node: 'store-1',
				path: disks[0],
				powerBytes: 2048,
				sendEpoch,
			});
			const [, command] = /`poster-node (.+)`/.exec(String(facts['advice']));
			const { code, stdout } = await run('prover-2', ...command.split(' '));
			assert.equal(code, 0);
			assert.match(stdout, /^Gave up 1 sector of f01000 \(1\), 2 KiB of raw power/);
			await lands(GIVEN_UP, open + 20);
			await held(RETURNS, LEFT);
		},
	);

	await bench.rule(t, 'a wrong selection and a dry run change nothing', async () => {
		const miner = ['--miner', `f0${LEFT}`];
		assert.equal((await giveUp('store-1', '1', '99', ...miner)).error.code, 'unknown-sector');
		const { error } = await giveUp('store-1', '--path', healthy, ...miner);
		assert.equal(error.code, 'give-up-nothing');
		assert.ok(error.advice.includes(`store-1:${disks[2]}`));
		const dry = await giveUp('store-1', '--node', 'store-1', '--path', `${disks[2]}/`, '--dry-run', ...miner);
		assert.partialDeepStrictEqual(dry, { sectors: '1', powerBytes: 2048, dryRun: true });
		assert.deepEqual((await giveUp('store-1', ...miner)).givenUp, []);
	});

	await bench.rule(t, 'a give-up survives a restart, and another node undoes it', async () => {
		await cluster.node('prover-2').kill();
		await cluster.startNodes(['prover-2'], bootstrap);
		const { givenUp } = await giveUp('prover-2');
		assert.partialDeepStrictEqual(givenUp, [{ miner: `f0${GIVEN_UP}`, sectors: '1', by: 'prover-2' }]);
		assert.equal((await giveUp('store-1', '--undo', '--miner', `f0${GIVEN_UP}`)).count, 1);
		await bench.waitFor('the undo spreads', async () => (await giveUp('chain-1')).givenUp.length === 0);
	});

	await bench.rule(t, 'a full proof replaces the held one when the disk returns', async () => {
		await rm(disks[1], { recursive: true });
		await rename(`${disks[1]}-away`, disks[1]);
		await held(LEFT);
		await lands(RETURNS, open + 40);
	});

	await bench.rule(t, 'without its provers, the mesh sends the held proof with the margin left', async () => {
		for (const name of ['prover-1', 'prover-2']) await cluster.node(name).kill();
		assert.equal(await landedAt(LEFT), -1);
		await bench.mineTo(close - limits.doubtfulEpochs);
		await lands(LEFT, close - limits.doubtfulEpochs);
		await bench.mineTo(close + SETTLE_EPOCHS);
		assert.deepEqual(await Promise.all(MINERS.map((id) => bench.faults(id))), [[1], [], [1]]);
		await held();
		assert.deepEqual(await alarms('many-skips'), []);
		assert.ok(!bench.events.some(({ type, facts }) => type === 'alarm' && facts['code'] === 'infeasible'));
	});
	bench.finish();
});
