/** Operator mistakes must give a clear error or alarm. test/integration/start.test.ts has those of the real adapters. */
import assert from 'node:assert/strict';
import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { EXIT, errorText, exitCodeOf } from '../../../src/cli/process/exit.ts';
import { alarmsOf, metricOf, TIMING } from '../../sim/whole/steps/deadline-steps.ts';
import { isLogged, json, raised, run } from '../../sim/whole/steps/operator-steps.ts';
import { World } from '../../sim/whole/world.ts';

const MINER = 1200;
const OTHER_MINER = 1201;

test('operator mistakes are reported with advice', async (t) => {
	using world = await World.create({
		...TIMING,
		miners: [MINER, OTHER_MINER].map((id) => ({ id, deadlines: { 9: [0, 1] } })),
		machines: [{ name: 'main', roles: ['chain', 'submitter'] }],
	});
	const [node] = world.machines;
	const good = readFileSync(node.home.paths.config);
	const fileWith = (name: string, text: string): string => {
		writeFileSync(join(world.folder, name), text, { mode: 0o600 });
		return join(world.folder, name);
	};
	const keyOf = (miner: number) => fileWith(`key-${miner}`, world.chain.exportSender(miner));
	const wallet = (path: string, miners = [MINER]) => ({
		submitter: { miners: miners.map((id) => ({ miner: `f0${id}`, wallet: path })) },
	});
	const startWith = (changes: Record<string, object>): Promise<void> => {
		node.kill();
		writeFileSync(node.home.paths.config, good);
		node.editConfig((config) => {
			for (const [name, table] of Object.entries(changes)) Object.assign(config[name], table);
		});
		return node.start();
	};
	const refuses = (changes: Record<string, object>, code: number, text: RegExp) =>
		assert.rejects(startWith(changes), (error) => {
			assert.match(errorText(error, false), text);
			assert.doesNotMatch(errorText(error, false), /^ {4}at /m, 'a stack');
			assert.equal(exitCodeOf(error), code);
			return true;
		});
	const readToken = { chain: { token_file: fileWith('token-read', await world.chain.newToken('read')) } };
	const openKey = fileWith('open-key', world.chain.exportSender(MINER));
	chmodSync(openKey, 0o644);
	const noToken = { chain: { token_file: fileWith('no-token', 'not-a-token\n') } };

	for (const [what, ...refusal] of [
		['a token without the permission to sign', readToken, EXIT.refused, /no sign permission.*\n {2}Save a token/],
		['a token that is none', noToken, EXIT.refused, /refused the token \(HTTP 401\)\n {2}Save a new token/],
		['a missing key file', wallet(join(world.folder, 'no-such-key')), EXIT.failed, /no-such-key cannot be read/],
		['a key file that others can read', wallet(openKey), EXIT.refused, /chmod 600/],
	] as const)
		await t.test(what, () => refuses(...refusal));

	await t.test('an unreachable full node is logged and does not prevent startup', async () => {
		await startWith({ chain: { url: 'ws://lotus-1.invalid:1/rpc/v1' } });
		assert.equal((await node.get('/status')).chain, 'lost');
		const { facts } = world.logs.find(({ message }) => message.includes('the node starts without it'));
		assert.match(facts.error.message, /cannot be reached/);
	});

	await t.test('a wrong key and a miner missing from the roster are reported and do not stop the node', async () => {
		await startWith(wallet(keyOf(OTHER_MINER), [MINER, 9999]));
		assert.deepEqual((await node.get('/status')).unnamedMiners, ['f09999']);
		const alarm = await raised(world, node, 'sender-refused', /no key file holds the key of f1/);
		assert.equal(alarm.subject, `f0${MINER}`);
		assert.ok(isLogged(world, 'the roster has no miner f09999'));
	});

	await t.test('a key-file submitter with a read token raises an alarm that names write', async () => {
		await startWith({ ...readToken, ...wallet(keyOf(MINER)) });
		assert.match((await raised(world, node, 'chain-permission')).facts.advice, /--perm write/);
	});

	await startWith({});
	await t.test('removing the last submitter from the roster shows in status, events and metrics', async () => {
		const subject = `f0${MINER}/submitter`;
		const gauge = () => metricOf(node, 'poster_alarms{', /role-missing/);
		const before = await gauge();
		const events = (await world.time.during(node.send('GET', '/events', new Uint8Array()))).body as ReadableStream;
		const chunks: Uint8Array[] = [];
		void events.pipeTo(new WritableStream({ write: (chunk) => void chunks.push(chunk) }));
		await run(node, 'roster set main --roles chain');
		const { roles, inactiveRoles } = await node.get('/status');
		assert.deepEqual([roles, inactiveRoles], [['chain'], ['submitter']]);
		assert.ok((await alarmsOf(node, 'role-missing')).some((alarm) => alarm.subject === subject));
		assert.equal(await gauge(), before + 2);
		await run(node, 'roster set main --roles chain,submitter');
		assert.equal(await gauge(), before);
		const text = Buffer.concat(chunks).toString();
		const all = [...text.matchAll(/^data: (.+)$/gm)].map(([, data]) => JSON.parse(data));
		assert.deepEqual(
			all.filter(({ facts }) => facts.subject === subject).map(({ type }) => type),
			['alarm', 'alarm-cleared'],
		);
	});

	await t.test('compute refuses a deadline out of range and an unknown miner, and the node goes on', async () => {
		assert.match(await run(node, 'compute --deadline 48 --miner f01200', 1), /deadline 48 does not exist\n.*0 to 47/);
		assert.match(await run(node, 'compute --deadline 1 --miner f09999', 1), /^error: .*f09999/);
		assert.equal((await node.get('/status')).chain, 'following');
	});

	await t.test('compute reports an empty deadline immediately', async () => {
		assert.equal((await json(node, 'compute --deadline 7 --miner f01200')).state, 'empty');
	});

	await t.test('a full node of another network', async () => {
		await node.stop();
		await run(node, 'roster network elsewhere');
		await refuses({}, EXIT.failed, /is on simulation, but the roster is for elsewhere\n {2}Check chain\.url/);
	});
});
