/** What a user calls a thing, and how many things a command names, must not change its result. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { limits } from '../../../../src/domain/limits.ts';
import { range } from '../../../sim/whole/layout.ts';
import {
	CHAIN,
	complete,
	DUE,
	minersOf,
	PROVER,
	startHealthy,
	statesOf,
	storage,
} from '../../../sim/whole/steps/monitored.ts';
import { LONG } from '../../../support/sweep.ts';

test('members, sites, receivers and paths may have the names of what every object inherits', async () => {
	const holder = (name, sectors) => ({
		name,
		site: name,
		roles: ['storage'],
		disks: { [`/${name}`]: { 1000: sectors } },
	});
	// Each holder has no sector in most deadlines, and "valueOf" has none of its own.
	const holders = [holder('constructor', [1, 2]), holder('hasOwnProperty', [3, 4]), holder('valueOf', [1])];
	using world = await startHealthy(
		[{ ...CHAIN, name: 'toString', receivers: ['constructor'] }, ...holders, storage('other', [1001]), PROVER],
		{ miners: minersOf(1000, 1001) },
	);
	assert.deepEqual(await statesOf(world), ['safe']);
	const [{ lostWith }] = (await world.machine('prover').get('/miners')).miners;
	assert.deepEqual(lostWith, { constructor: 1, hasOwnProperty: 2 });

	const commands = ['status', 'nodes', 'sectors', 'plan --lose valueOf', 'maintenance constructor --minutes 5'];
	for (const words of [...commands, 'maintenance --software constructor --minutes 5']) {
		const { stdout, stderr } = await world.machine('toString').cli(...words.split(' '));
		assert.doesNotMatch(stdout + stderr, /NaN|native code|\[object |undefined|internal/, words);
	}
	// It has no sector of the second miner.
	const { stdout, stderr } = await world.machine('toString').cli('roster', 'remove', 'constructor', '--force');
	assert.match(stdout + stderr, /only constructor holds 1 sector of f01000/);
});

test('each command takes as many scattered sectors as its limit says', LONG, async () => {
	const sectors = range(limits.sectorsListed).map((i) => 4_000_000_000 + 2 * i);
	const machine = { ...complete('main'), disks: { '/disk': { 1000: sectors } } };
	using world = await startHealthy([machine], { miners: [{ id: 1000, deadlines: { [DUE]: sectors } }] });
	const run = async (words, count) => {
		const numbers = sectors.slice(0, count).join();
		const { stdout, stderr } = await world.machines[0].cli(...words.split(' '), numbers, '--json');
		assert.doesNotMatch(stdout + stderr, /"error"/, words);
		return JSON.parse(stdout);
	};
	assert.equal((await run('sectors', sectors.length)).miners[0].sectors.length, sectors.length);
	assert.equal((await run('sectors give-up', sectors.length)).count, sectors.length);
	assert.equal((await run('sectors give-up --undo', sectors.length)).count, sectors.length);
	assert.equal((await run('recover', limits.recoverSectors)).notFaulty.length, limits.recoverSectors);
});
