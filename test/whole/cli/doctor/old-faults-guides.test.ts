/** A provider whose faulty sectors are gone for good can finish the guides for a take-over and an upgrade. */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { renderVerdicts } from '../../../../src/cli/render/verdict.ts';
import { faultSectors } from '../../../../src/devnet/actor/amend.ts';
import { Bitfield } from '../../../../src/domain/bitfield.ts';
import { bannerOf } from '../../../../src/node/operations/dashboard/banner.ts';
import { complete, layoutOf, statesOf } from '../../../sim/whole/steps/monitored.ts';
import { World } from '../../../sim/whole/world.ts';

test('old faulty sectors without files page once, and after their ack fail only `doctor --strict`', async () => {
	// `doctor` lists the real directory.
	using disk = mkdtempDisposableSync(join(tmpdir(), 'poster-disk-'));
	for (const name of ['sealed', 'cache']) mkdirSync(join(disk.path, name));
	using world = await World.create(layoutOf([{ ...complete('one'), disks: { [disk.path]: { 1000: [2, 3, 4] } } }]));
	const node = world.machine('one');
	world.chain.parts.node.chain.amend(faultSectors('f01000', Bitfield.of([1])));
	await world.epochs(3);
	await node.start();
	await world.epochs(30);
	const [{ state, advice }] = await world.verdicts();
	assert.equal(state, 'at-risk');
	await node.cli(.../`poster-node (alerts ack .*?)`/.exec(advice)[1].split(' '));
	await world.epochs(2);
	assert.deepEqual(
		world.notifications.map(({ severity, code }) => `${severity} ${code}`),
		['critical sectors-faulty'],
	);
	assert.deepEqual(await statesOf(world), ['safe']);
	const { verdicts, incidents } = await node.get('/alerts');
	assert.match(bannerOf(verdicts, incidents).reason, /1 sector/);
	const others = [1, 2, 3, 4, 5, 6].map((i) => ({ ...verdicts[0], miner: `f0${i}`, reason: 'All is well.' }));
	assert.match(renderVerdicts([...others, ...verdicts]).join(), /1 sector/);
	const run = async (line: string, expected = 0): Promise<string> => {
		const { code, stdout, stderr } = await node.cli(...line.split(' '));
		assert.equal(code, expected, `${line}: ${stdout}${stderr}`);
		return stdout;
	};
	for (const line of ['status', 'doctor']) assert.match(await run(line), /f01000: safe.*1 sector/);
	await run('doctor --strict', 1);
	for (const line of ['plan', 'maintenance one --minutes 5', 'check --deadline 5']) await run(line);
	for (const mode of ['shadow', 'standby', 'active']) await run(`mode f01000 ${mode}`);
});
