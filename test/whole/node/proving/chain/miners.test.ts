/** A running node gains a miner, and changes its fee limit, full node and sender with messages pending. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { secpAddress } from '../../../../../src/codec/chain/address.ts';
import { createChain } from '../../../../../src/devnet/devnet.ts';
import { ROLES } from '../../../../../src/domain/roster.ts';
import { FullNodeHost } from '../../../../sim/whole/chain.ts';
import { ProcessClock } from '../../../../sim/whole/fakes/time.ts';
import {
	assertPaidOnce,
	claimsOf,
	epochsOf,
	pendingMessages,
	TIMING,
	untilProven,
} from '../../../../sim/whole/steps/deadline-steps.ts';
import { World } from '../../../../sim/whole/world.ts';
import { BENCH_MINER } from '../../../../support/devnet-bench.ts';
import { TagVerifier } from '../../../../support/fakes/tag-verifier.ts';

const { open } = epochsOf(1);
const HIGH_BASE_FEE = 20_000_000_000n;

test('miners, fees, full nodes and senders change without a restart', async (t) => {
	const deadlines = { 1: [0, 1] };
	using world = await World.create({
		...TIMING,
		machines: [{ name: 'one', roles: ROLES, disks: { '/disk': { 1100: [0, 1], 1101: [0, 1] } } }],
		// The last miner only lends its sender.
		miners: [
			{ id: 1100, deadlines },
			{ id: 1101, deadlines, isUnlisted: true },
			{ id: 1102, deadlines: { 40: [0] }, isUnlisted: true },
		],
	});
	const { chain, time, web, folder } = world;
	const node = world.machine('one');
	const [added, lent] = [1101, 1102].map((miner) => chain.senderOf(miner));
	const secret = (name: string, content: string): string => {
		writeFileSync(join(folder, name), content, { mode: 0o600 });
		return join(folder, name);
	};
	const keys = join(folder, 'keys');
	mkdirSync(keys);
	const firstKey = secret('keys/1100.key', chain.exportSender(1100));
	node.editConfig((config) => Object.assign(config, { submitter: { wallets: [keys], max_fee_fil: '0.1' } }));
	await node.start();
	await world.epochs(1);
	/** Undoes an edit that the node refuses. */
	const reload = async (section, change) => {
		const before = readFileSync(node.home.paths.config);
		node.editConfig((config) => Object.assign(config[section], change));
		const result = await node.cli('reload');
		if (result.code !== 0) writeFileSync(node.home.paths.config, before);
		return result;
	};
	const caps = async () => (await pendingMessages(world)).map(({ GasFeeCap }) => BigInt(GasFeeCap));
	const reasons = async () => (await claimsOf(node)).map((row) => row.submission?.reason).join();

	await t.test('adding a miner reports its mode and the missing key, which needs no reload', async () => {
		const add = ['roster', 'miner', 'add', 'f01101', '--sender', added, '--mode', 'shadow', '--json'];
		const { mode, missingRoles, roles } = JSON.parse((await node.cli(...add)).stdout);
		assert.deepEqual([mode, missingRoles], ['shadow', ['submitter']]);
		const [{ member, advice }] = roles.at(-1).faults;
		assert.equal(member, 'one');
		assert.match(advice, new RegExp(`^Export the key to ${keys}/${added}.key.*\`lotus wallet export ${added}\``));
		secret('keys/1101.key', chain.exportSender(1101));
		const { stdout } = await node.cli('roster', 'miner', 'show', 'f01101');
		assert.match(stdout, /f01101: shadow.*\n {2}chain +one\n {2}storage +one\n {2}prover +one\n {2}submitter +one\n$/);
		await world.setMode(1101, 'active');
	});
	await t.test(
		'a miner that gets its first sender starts in standby, and any later sender keeps the mode',
		async () => {
			const modeAfter = async (...words) =>
				JSON.parse((await node.cli('roster', 'miner', ...words, '--json')).stdout).mode;
			assert.equal(await modeAfter('add', 'f01102'), 'shadow');
			assert.equal(await modeAfter('sender', 'f01102', lent), 'standby');
			await node.cli('mode', 'f01102', 'active', '--force');
			assert.equal(await modeAfter('sender', 'f01102', secpAddress(new Uint8Array(65))), 'active');
			await node.cli('roster', 'miner', 'remove', 'f01102', '--force');
			assert.equal(await modeAfter('add', 'f01102', '--sender', lent), 'standby');
			await node.cli('roster', 'miner', 'remove', 'f01102', '--force');
		},
	);
	await t.test('a sender that no member can sign for comes with the command that goes back', async () => {
		const { stdout } = await node.cli('roster', 'miner', 'sender', 'f01101', lent);
		const back = ['roster', 'miner', 'sender', 'f01101', added, '--home', node.home.paths.root];
		assert.ok(stdout.includes(`To go back, run \`poster-node ${back.join(' ')}\``), stdout);
		assert.doesNotMatch((await node.cli(...back)).stdout, /go back/);
	});
	await t.test('a higher fee limit replaces stuck messages in the same epoch', async () => {
		await untilProven(world, node, 1, 2);
		// The mesh signs no message that cannot pay, so the base fee rises while the full node relays nothing.
		await chain.call('Devnet.Freeze', true, 0);
		await world.skipTo(open + 4);
		const stuck = chain.parts.node.poolOf(0);
		await world.until('two messages', () => stuck.size === 2);
		await chain.call('Devnet.SetBaseFee', String(HIGH_BASE_FEE));
		await world.skipTo(open + 20);
		await chain.call('Devnet.Pause');
		await chain.call('Devnet.Freeze', false, 0);
		await world.epochs(1);
		assert.deepEqual(
			(await caps()).map((cap) => cap < HIGH_BASE_FEE),
			[true, true],
		);
		assert.equal((await reload('submitter', { max_fee_fil: '5' })).code, 0);
		const isReplaced = async () => (await caps()).filter((cap) => cap > HIGH_BASE_FEE).length === 2;
		await world.until('two replacements', isReplaced, 1);
	});
	await t.test('an unusable full node, token or wallet is refused', async () => {
		const ports = { clock: new ProcessClock(time), log: world.logOf('other'), verifier: new TagVerifier() };
		const other = createChain({ miners: [BENCH_MINER], networkName: 'other' }, ports);
		const host = new FullNodeHost(chain, other.servers[0], chain.fullNodes.length, time, web);
		host.start();
		const foreign = { url: host.url, token_file: secret('foreign-token', await other.tokens.upTo('sign')) };
		assert.match((await reload('chain', { fallback: [foreign] })).stderr, /is on other, but/);
		const readOnly = secret('read-token', await chain.newToken('read'));
		assert.match((await reload('chain', { token_file: readOnly })).stderr, /write/);
		assert.match((await reload('submitter', { wallets: [firstKey] })).stderr, /no key file holds/);
	});
	await t.test('the node moves to another full node and to its wallet', async () => {
		assert.match((await reload('chain', { url: chain.fullNodes[1].url })).stdout, /chain\.url/);
		assert.match((await reload('submitter', { wallets: ['node'] })).stdout, /submitter\.wallets/);
	});
	await t.test("a new sender waits for the old one's message", async () => {
		await chain.call('Devnet.SetAddresses', 'f01100', chain.workerOf(1100), [chain.senderOf(1100), lent]);
		await node.cli('roster', 'miner', 'sender', 'f01100', lent);
		await world.until('the wait', async () => (await reasons()).includes('old-sender'), 3);
		await chain.call('Devnet.Resume');
		await world.until('both proofs', async () => (await reasons()) === 'confirmed,confirmed', 20);
		await assertPaidOnce(world, 1, 2);
	});
});

test('a node that a reload has made a submitter counts as one', async () => {
	using world = await World.create({
		...TIMING,
		machines: [{ name: 'one', roles: ROLES, disks: { '/disk': { 1100: [0, 1] } } }],
		miners: [{ id: 1100, deadlines: { 1: [0, 1] } }],
	});
	const node = world.machine('one');
	const config = readFileSync(node.home.paths.config);
	node.editConfig((settings) => delete settings.submitter);
	await node.start();
	await world.epochs(1);
	writeFileSync(node.home.paths.config, config);
	assert.equal((await node.cli('reload')).code, 0);
	await world.epochs(2);
	assert.match((await node.cli('nodes')).stdout, /chain,storage,prover,submitter/);
});
