/** Three miners each lose one disk before a deadline. One disk is given up, one returns, and one is left to the mesh. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { limits } from '../../../../../src/domain/limits.ts';
import {
	alarmsOf,
	epochsOf,
	incidentsOf,
	TIMING,
	untilLanded,
	wasRaised,
} from '../../../../sim/whole/steps/deadline-steps.ts';
import { World } from '../../../../sim/whole/world.ts';

const GIVEN_UP = 1000;
const RETURNS = 1001;
const LEFT = 1002;
const MINERS = [GIVEN_UP, RETURNS, LEFT];
const SECTOR_BYTES = 32 * 2 ** 30;
const { challenge, open, close } = epochsOf(1);

test('a proof without a lost disk is made early, held, and then released, replaced or sent', async (t) => {
	const paths = MINERS.map((id) => `/disk-${id}`);
	const disks = {
		...Object.fromEntries(MINERS.map((id, index) => [paths[index], { [id]: [1] }])),
		'/healthy': Object.fromEntries(MINERS.map((id) => [id, [0]])),
	};
	using world = await World.start({
		...TIMING,
		machines: [
			{ name: 'chain', roles: ['chain', 'submitter'] },
			{ name: 'store', roles: ['storage'], disks },
			{ name: 'prover', roles: ['prover'], slots: 2 },
		],
		miners: MINERS.map((id) => ({ id, deadlines: { 1: [0, 1] } })),
	});
	const [submitter, store, prover] = world.machines;
	const giveUp = async (machine, ...words: string[]) =>
		JSON.parse((await machine.cli('sectors', 'give-up', ...words, '--json')).stdout);
	const held = (...miners: number[]) =>
		world.until(`the proofs of ${miners.join()} are held`, async () => {
			const subjects = (await alarmsOf(submitter, 'proof-held')).map(({ subject }) => subject);
			return subjects.sort().join() === miners.map((id) => `f0${id}/1`).join();
		});

	await world.epochs(3);
	for (const disk of store.disks.slice(0, MINERS.length)) disk.outage = 'unmounted';
	await world.skipTo(challenge);
	await held(...MINERS);
	await world.skipTo(open + limits.submitDelayEpochs);

	await t.test('one command covers several miners, and one unknown miner changes nothing', async () => {
		const all = ['sectors', 'give-up', '--miner', 'all', '--dry-run', '--node', 'store'];
		assert.match((await store.cli(...all)).stdout, /^Would give up 3 sectors of f01000, f01001 and f01002, 96 GiB/);
		const one = await store.cli(...all, '--path', paths[1]);
		assert.equal(one.code, 0);
		assert.match(one.stdout, /^Would give up 1 sector of f01001 .*\nSkipped f01000 and f01002: /s);
		assert.equal((await store.cli(...all, '--path', '/healthy')).code, 1);
		assert.equal((await giveUp(store, '--miner', '1000,9999', '--deadline', '1')).error.code, 'unknown-miner');
		assert.deepEqual((await giveUp(store)).givenUp, []);
		const checked = await submitter.cli('check', '--miner', '1000,1002', '--deadline', '1', '--strict', '--json');
		const bad = JSON.parse(checked.stdout).miners.map((report) => `${report.miner}: ${report.bad}`);
		assert.deepEqual([checked.code, bad], [1, ['f01000: 1', 'f01002: 1']]);
		const { stdout } = await prover.cli('recover', '--miner', 'all');
		assert.equal(stdout, 'f01000, f01001 and f01002 have no faulty sectors.\n');
	});

	await t.test('the alarm names the sectors, the path and the epoch, and its command sends the proof', async () => {
		const { facts } = (await alarmsOf(submitter, 'proof-held')).find(({ subject }) => subject === `f0${GIVEN_UP}/1`);
		assert.partialDeepStrictEqual(facts, {
			sectors: '1',
			node: 'store',
			path: paths[0],
			powerBytes: SECTOR_BYTES,
			sendEpoch: close - limits.skipHoldEpochs,
		});
		const { fix } = (await incidentsOf(submitter, 'proof-held')).find(({ subject }) => subject === `f0${GIVEN_UP}/1`);
		const [, command] = /`poster-node ([^`]+)`/.exec(fix);
		const { code, stdout } = await prover.cli(...command.split(' '));
		assert.equal(code, 0);
		assert.match(stdout, /^Gave up 1 sector of f01000 \(1\), 32 GiB of raw power/);
		await untilLanded(world, [GIVEN_UP], 1, open + 20);
		await held(RETURNS, LEFT);
	});

	await t.test('a wrong selection and a dry run change nothing', async () => {
		const miner = ['--miner', `f0${LEFT}`];
		assert.equal((await giveUp(store, '1', '99', ...miner)).error.code, 'unknown-sector');
		const { error } = await giveUp(store, '--path', '/healthy', ...miner);
		assert.equal(error.code, 'give-up-nothing');
		assert.ok(error.advice.includes(`store:${paths[2]}`));
		const dry = await giveUp(store, '--node', 'store', '--path', `${paths[2]}/`, '--dry-run', ...miner);
		assert.partialDeepStrictEqual(dry, { sectors: '1', powerBytes: SECTOR_BYTES, dryRun: true });
		assert.deepEqual((await giveUp(store, ...miner)).givenUp, []);
	});

	await t.test('a give-up survives a restart, and another node undoes it', async () => {
		prover.kill();
		await prover.start();
		const { givenUp } = await giveUp(prover);
		assert.partialDeepStrictEqual(givenUp, [{ miner: `f0${GIVEN_UP}`, sectors: '1', by: 'prover' }]);
		assert.equal((await giveUp(store, '--undo', '--miner', `f0${GIVEN_UP}`)).count, 1);
		await world.until('the undo spreads', async () => (await submitter.get('/sectors/give-up')).givenUp.length === 0);
	});

	await t.test('a full proof replaces the held one when the disk returns', async () => {
		store.disks[1].outage = undefined;
		await held(LEFT);
		await untilLanded(world, [RETURNS], 1, open + 40);
	});

	await t.test('without its provers, the mesh sends the held proof with the margin left', async () => {
		prover.kill();
		await world.skipTo(close - limits.skipHoldEpochs - 2);
		assert.equal(world.chain.hasLanded(LEFT, 1), false);
		await untilLanded(world, [LEFT], 1, close - limits.skipHoldEpochs + 2);
		await world.skipTo(close + 2);
		assert.deepEqual(
			MINERS.map((id) => world.chain.faults(id)),
			[[1], [], [1]],
		);
		await held();
		assert.deepEqual(await alarmsOf(submitter, 'many-skips'), []);
		assert.equal(wasRaised(world, 'infeasible'), false);
	});
});
