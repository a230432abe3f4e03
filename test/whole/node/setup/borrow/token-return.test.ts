/** A node keeps a borrowed token only while a sender needs it. */
import assert from 'node:assert/strict';
import { appendFileSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import {
	attached,
	BORROW,
	lands,
	MINER,
	OTHER,
	open,
	run,
	writeLotusRepo,
} from '../../../../sim/whole/steps/borrowing.ts';
import type { World } from '../../../../sim/whole/world.ts';
import { LONG } from '../../../../support/sweep.ts';

/** What the node's own checks say about the token that it uses now. */
async function tokenCheck(world: World, name = 'first'): Promise<string> {
	const { checks } = JSON.parse((await world.machine(name).cli('doctor', '--json')).stdout);
	const { status, message } = checks.find(({ check }) => check === 'token');
	return `${status}: ${message}`;
}

test('a borrowed token goes back with the last key, and can be borrowed again', async () => {
	using world = await attached({ ids: [MINER, OTHER] });
	await writeLotusRepo(world, world.chain.fullNodes[0].url);
	for (const caller of world.callers) caller.kill();
	assert.match(await run(world, BORROW), /can sign with every key.*goes back/);
	await run(world, ['mode', `f0${MINER}`, 'watch']);
	await world.epochs(1);
	assert.match(await tokenCheck(world), /^ok: .* can sign/);
	await run(world, ['mode', 'all', 'watch']);
	await world.epochs(1);
	assert.match(await tokenCheck(world), /^ok: .* grants read/);
	await run(world, BORROW, ['mode', 'all', 'active']);
	await world.runTo(open);
	await lands(world);
});

test("a lender that was down gives the token back when it returns, and keeps the operator's edits", LONG, async () => {
	using world = await attached({ roles: [] });
	const node = world.machine('chain');
	const { root, config } = node.home.paths;
	const token = await writeLotusRepo(world, world.chain.fullNodes[1].url);
	await run(world, [...BORROW, '--token-file', join(world.folder, 'lotus/token')]);
	await world.epochs(1);
	node.kill();
	appendFileSync(config, '# my note\n');
	await run(world, ['mode', 'watch']);
	await node.start();
	await world.epochs(12);
	assert.match(await tokenCheck(world, 'chain'), /^ok: .* grants read/);
	assert.match(readFileSync(config, 'utf8'), /# my note/);
	for (const file of readdirSync(root, { withFileTypes: true }).filter((entry) => entry.isFile()))
		assert.ok(!readFileSync(join(root, file.name)).includes(token), file.name);
});

test('a token goes back if the command fails before the roster names the key', LONG, async () => {
	using world = await attached();
	await world.machine('first').post('/borrow', { miners: [MINER], token: await world.chain.newToken('sign') });
	await run(world, ['roster', 'set', 'first', '--weight', '2']);
	await world.epochs(12);
	assert.match(await tokenCheck(world), /^ok: .* can sign/);
	await world.epochs(100);
	assert.match(await tokenCheck(world), /^ok: .* grants read/);
});

test('a borrowed token stays until the earlier one works again', LONG, async () => {
	using world = await attached();
	const node = world.machine('first');
	await writeLotusRepo(world, world.chain.fullNodes[0].url);
	await run(world, BORROW);
	writeFileSync(node.tokenFile, 'expired');
	await run(world, ['mode', 'watch']);
	await world.epochs(1);
	assert.match(await tokenCheck(world), /^ok: .* can sign/);
	await node.installToken('read');
	await world.epochs(12);
	assert.match(await tokenCheck(world), /^ok: .* grants read/);
});

test('the borrowed token stays if the new sender also has its key in the full node', LONG, async () => {
	using world = await attached();
	await writeLotusRepo(world, world.chain.fullNodes[0].url);
	world.callers[0].kill();
	await run(world, BORROW, ['mode', 'active']);
	await run(world, ['roster', 'miner', 'sender', `f0${MINER}`, world.chain.workerOf(MINER)]);
	await world.runTo(open);
	await lands(world);
});
