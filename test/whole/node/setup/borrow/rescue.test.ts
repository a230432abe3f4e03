/** The miner software fails, and the operator runs the commands that the notification prints. The proofs must land. */
import assert from 'node:assert/strict';
import { appendFileSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { daemonRepoOf } from '../../../../sim/whole/command.ts';
import { type Layout, range } from '../../../../sim/whole/layout.ts';
import { epochsOf } from '../../../../sim/whole/steps/deadline-steps.ts';
import { inject } from '../../../../sim/whole/steps/monitored.ts';
import { World } from '../../../../sim/whole/world.ts';
import { LONG, SWEPT, sweep } from '../../../../support/sweep.ts';

const MINER = 1100;
const OTHER = 1101;
const { challenge, open, close } = epochsOf(1);
const BORROW = ['roster', 'miner', 'senders', '--miner', 'all', '--borrow'];

/** As after `init --attach` with a read-only token. Without the chain role, the first node gets a chain node beside it. */
async function attached({
	ids = [MINER],
	roles = ['chain'],
	mode = 'watch',
	caller = 'lotus',
	fullNodes = [0],
	epochMs = 6_000,
	pollMs,
} = {}): Promise<World> {
	const disks = { '/disk': Object.fromEntries(ids.map((id) => [id, [0, 1, 2, 3, 4]])) };
	const world = await World.start({
		epochMs,
		pollMs,
		startEpoch: challenge - 20,
		caller,
		machines: [
			{
				name: 'first',
				roles: [...roles, 'storage', 'prover'],
				fullNodes,
				slots: 2,
				disks,
				hasAdapter: true,
				receivers: ['ops'],
			},
			...(roles.includes('chain') ? [] : [{ name: 'chain', roles: ['chain'] }]),
		],
		miners: ids.map((id) => ({ id, mode, deadlines: { 1: [0, 1, 2], 2: [3], 3: [4] }, partitionSectors: 2 })),
	} as Layout);
	await world.untilHealthy();
	return world;
}

const commandsIn = (text: string): string[][] =>
	[...text.matchAll(/`poster-node ((?:mode|roster) [^`]+)`/g)].map(([, words]) => words.split(' '));

function notifiedCommands(world: World): Promise<string[][]> {
	const all = () => world.notifications.map(({ text }) => commandsIn(text));
	return world.until('a notification with the rescue', () => all().findLast(({ length }) => length > 0));
}

/** Returns the output of the last command. */
async function run(world: World, ...commands: readonly string[][]): Promise<string> {
	let output = '';
	for (const words of commands) {
		const { code, stdout, stderr } = await world.machine('first').cli(...words);
		assert.equal(code, 0, stderr);
		output = stdout + stderr;
	}
	return output;
}

const lands = (world: World, deadline = 1, epochs = 10) =>
	world.until(
		'the proofs land',
		() => world.layout.miners.every(({ id }) => world.chain.hasLanded(id, deadline)),
		epochs,
	);

async function assertPaidOnce({ chain }: World, acceptedPartitions: number): Promise<void> {
	assert.partialDeepStrictEqual(await chain.call('Devnet.Stats'), {
		acceptedPartitions,
		missedPartitions: 0,
		paidTwice: 0,
	});
}

const sendersOf = async (world: World) =>
	(await world.machine('first').get('/modes')).miners.map(({ sender }) => sender);

/** Leaves a message in the mpool whose fee cap is half the base fee. Returns its CID. */
async function pushStuck({ chain }: World, From: string, call: object = { Method: 28, Params: null }) {
	const gas = { Version: 0, Nonce: 0, Value: '0', GasLimit: 50_000_000, GasFeeCap: '500000000', GasPremium: '1000' };
	await chain.call('Devnet.SetBaseFee', '1000000000');
	return (await chain.call('Filecoin.MpoolPushMessage', { ...gas, From, To: `f0${MINER}`, ...call }, null)).CID;
}

function transferFrom(From: string) {
	const noGas = { GasLimit: 0, GasFeeCap: '0', GasPremium: '0' };
	return { ...noGas, Version: 0, Nonce: 0, From, To: From, Value: '0', Method: 0, Params: null };
}

async function writeLotusRepo(world: World, url: string): Promise<string> {
	const repo = daemonRepoOf(world);
	const token = await world.chain.newToken('sign');
	mkdirSync(repo, { recursive: true });
	for (const [name, text] of Object.entries({ api: url, token, 'config.toml': '[Chainstore]\n' }))
		writeFileSync(join(repo, name), text, { mode: 0o600 });
	return token;
}

test('one command rescues two miners in the open deadline, and the printed way back is safe', async () => {
	using world = await attached({ ids: [MINER, OTHER] });
	await writeLotusRepo(world, world.chain.fullNodes[0].url);
	for (const caller of world.callers) caller.kill();
	await world.runTo(open + 30);
	const commands = await notifiedCommands(world);
	assert.equal(commands.length, 1);
	await assertPaidOnce(world, 0);
	const [standby, watch] = commandsIn(await run(world, ...commands));
	assert.deepEqual(
		await sendersOf(world),
		[MINER, OTHER].map((id) => world.chain.senderOf(id)),
	);
	await lands(world);
	const landed = () => world.notifications.filter(({ text }) => text.includes('has landed its proofs'));
	await world.until('the news', () => landed().length > 0, 10);
	assert.deepEqual(
		landed().map(({ text }) => commandsIn(text)),
		[[standby, watch].map((words) => words.slice(0, 3))],
	);
	const rescued = world.notifications.length;

	for (const caller of world.callers) await caller.start();
	await run(world, standby);
	await world.runTo(epochsOf(2).open);
	await lands(world, 2);
	await run(world, watch);
	assert.deepEqual(await sendersOf(world), [null, null]);
	await world.runTo(epochsOf(3).open + 10);
	await assertPaidOnce(world, 8);
	await world.untilHealthy(10);
	assert.deepEqual(
		world.notifications.slice(rescued).filter(({ status }) => status === 'firing'),
		[],
	);
});

test('with a prepared sender, the rescue borrows no key, and watch mode keeps the sender', LONG, async () => {
	using world = await attached({ roles: ['chain', 'submitter'], mode: 'standby' });
	await run(world, ['mode', 'watch']);
	world.callers[0].kill();
	await world.runTo(open + 30);
	const commands = await notifiedCommands(world);
	assert.deepEqual(commands, [['mode', 'f01100', 'active']]);
	await assertPaidOnce(world, 0);
	await run(world, ...commands);
	await lands(world);
	await run(world, ['mode', 'watch', '--force']);
	assert.deepEqual(await sendersOf(world), [world.chain.senderOf(MINER)]);
});

test(
	"the operator's machine rescues Curio's miner through another node, with a token that it supplies",
	LONG,
	async () => {
		using world = await attached({ roles: [], caller: 'curio' });
		const node = world.machine('chain');
		// The repo belongs to another full node, so the command must not try its token.
		const token = await writeLotusRepo(world, world.chain.fullNodes[1].url);
		world.callers[0].kill();
		const [borrow] = await notifiedCommands(world);
		const config = readFileSync(node.home.paths.config, 'utf8');
		assert.match((await world.machine('first').cli(...borrow)).stderr, /--token-file FILE.*--perm sign/);
		assert.match((await node.cli(...borrow)).stderr, /only the operator/);
		assert.equal(readFileSync(node.home.paths.config, 'utf8'), config);
		const output = await run(world, [...borrow, '--token-file', join(world.folder, 'lotus/token')]);
		assert.match(output, /Warning for f01100: Curio chooses its nonces/);
		await lands(world);
		assert.ok(
			!(output + JSON.stringify(world.logs, (_, value) => (typeof value === 'bigint' ? 0 : value))).includes(token),
		);
		await node.restart();
		await world.runTo(epochsOf(2).open);
		await lands(world, 2);
	},
);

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

test('a member without an operator key cannot make a chain node sign', async () => {
	const machines = [
		{ name: 'first', roles: ['chain'] },
		{ name: 'prover', roles: ['prover'] },
	];
	using world = await World.start({
		machines,
		miners: [{ id: MINER, mode: 'watch', deadlines: {} }],
		startEpoch: open,
	});
	await world.machine('first').installToken('sign');
	await world.epochs(2);
	const { offers } = await world.machine('prover').post('/borrow', { miners: [MINER] });
	assert.match(offers[0].reason, /only the operator's node/);
});

for (const isBatch of sweep(1, [false, true])) {
	test(
		`a stuck proof for ${isBatch ? 'both partitions' : 'each partition'} is replaced, and not paid twice`,
		SWEPT,
		async () => {
			using world = await attached();
			const { chain } = world;
			await world.machine('first').installToken('sign');
			await chain.call('Devnet.SetBaseFee', '1000000000');
			Object.assign(world.callers[0], { maxFee: 10n ** 16n, batchSize: isBatch ? 2 : 1 });
			await world.runTo(open + 5);
			await run(world, ...(await notifiedCommands(world)));
			await lands(world);
			await chain.call('Devnet.SetBaseFee', '100');
			await world.epochs(5);
			await assertPaidOnce(world, 2);
		},
	);
}

test('a blocked, empty, absent or taken key is not borrowed, and the other miners are rescued', async () => {
	using world = await attached({ ids: [MINER, OTHER] });
	const { chain } = world;
	const node = world.machine('first');
	await node.installToken('sign');
	const controls = [chain.senderOf(MINER), chain.senderOf(OTHER), chain.workerOf(MINER)];
	await chain.call('Devnet.SetAddresses', `f0${OTHER}`, chain.workerOf(OTHER), controls);
	await chain.call('Devnet.SetBalance', chain.senderOf(OTHER), '0');
	await chain.call('Devnet.SetKeyHeld', chain.workerOf(OTHER), false);
	await chain.call('Devnet.SetBaseFee', '1000000000');
	await world.epochs(3);
	await pushStuck(world, chain.senderOf(MINER));
	const { code, stdout, stderr } = await node.cli(...BORROW);
	assert.notEqual(code, 0);
	assert.match(stderr, /for f01101.*is blocked.*needs at least.*already a sender.*not in the full node's wallet/s);
	assert.deepEqual(await sendersOf(world), [chain.workerOf(MINER), null]);
	await run(world, commandsIn(stdout)[0]);
});

test('a rescue lands the proofs of one miner although the other gets no key', async () => {
	using world = await attached({ ids: [MINER, OTHER] });
	const { chain } = world;
	const node = world.machine('first');
	await node.installToken('sign');
	for (const caller of world.callers) caller.kill();
	for (const key of [chain.senderOf(OTHER), chain.workerOf(OTHER)]) await chain.call('Devnet.SetKeyHeld', key, false);
	assert.match((await node.cli('mode', 'all', 'shadow', '--borrow')).stderr, /only to active and standby/);
	assert.match((await node.cli('mode', 'all', 'active', '--token-file', 'token')).stderr, /needs --borrow/);
	assert.deepEqual(await sendersOf(world), [null, null]);
	await world.skipTo(open + 10);
	const { code, stderr } = await node.cli('mode', 'all', 'active', '--borrow');
	assert.notEqual(code, 0);
	assert.match(stderr, /cannot borrow a key for f01101/);
	await world.until('the proofs land', () => chain.hasLanded(MINER, 1), 10);
});

test('a key whose messages wait behind a nonce gap is not borrowed', async () => {
	using world = await attached();
	const { chain } = world;
	const node = world.machine('first');
	await node.installToken('sign');
	await chain.call('Devnet.SetKeyHeld', chain.workerOf(MINER), false);
	await chain.call('Devnet.DropMessage', await pushStuck(world, chain.senderOf(MINER)));
	await pushStuck(world, chain.senderOf(MINER));
	assert.match((await node.cli(...BORROW)).stderr, /is blocked until a message takes its nonce 0/);
});

test('the first full node assigns every nonce, and the fallback does so only while the first is down', async () => {
	using world = await attached({ roles: ['chain', 'submitter'], fullNodes: [0, 1] });
	const { chain } = world;
	await world.machine('first').installToken('sign');
	world.callers[0].kill();
	await run(world, BORROW, ['mode', 'active']);
	const assigners: number[] = [];
	for (const fullNode of chain.fullNodes) {
		fullNode.around = async (method, serve) => {
			const answer = await serve();
			const isLost = method === 'MpoolPushMessage' && assigners.push(fullNode.index) === 1;
			return isLost ? { status: 502, body: '' } : answer;
		};
	}
	await lands(world, 1, 60);
	chain.fullNodes[0].kill();
	await lands(world, 2, 70);
	assert.deepEqual(assigners, [0, 0, 1]);
});

for (const [minutes, balancerMs] of sweep(0, [[2], [5], [3, 60_000]])) {
	const where = balancerMs ? ', behind a balancer that gives up,' : '';
	test(`a message that the full node${where} needs ${minutes} minutes to send is sent once`, SWEPT, async () => {
		using world = await attached({ epochMs: 30_000 });
		const { chain } = world;
		const [fullNode] = chain.fullNodes;
		await world.machine('first').installToken('sign');
		world.callers[0].kill();
		await run(world, BORROW, ['mode', 'active']);
		// As in Lotus, later pushes of the sender wait for the slow one.
		let slowPush: Promise<unknown> | undefined;
		fullNode.around = (method, serve) => {
			if (method !== 'MpoolPushMessage') return serve();
			const answer = (slowPush ?? fullNode.clock.sleep(minutes * 60_000)).then(serve);
			slowPush ??= answer;
			if (!balancerMs) return answer;
			return Promise.race([answer, fullNode.clock.sleep(balancerMs).then(() => ({ status: 504, body: '' }))]);
		};
		await lands(world, 1, close - chain.height);
		await world.epochs(6);
		assert.equal(await chain.call('Filecoin.MpoolGetNonce', chain.senderOf(MINER)), 2);
	});
}

test('a few failed pushes on a degraded full node page nobody', LONG, async () => {
	using world = await attached({ epochMs: 30_000 });
	const [fullNode] = world.chain.fullNodes;
	await world.machine('first').installToken('sign');
	await inject(world, 'full-node-flaky lotus-1');
	await world.until('the warning', () => world.notifications[0]);
	world.callers[0].kill();
	await run(world, BORROW, ['mode', 'active']);
	const { around } = fullNode;
	let failures = 4;
	fullNode.around = async (method, serve) =>
		method === 'MpoolPushMessage' && failures-- > 0 ? { status: 502, body: '' } : around(method, serve);
	await lands(world, 1, close - world.chain.height);
	assert.doesNotMatch(world.notifications.map(({ code }) => code).join(), /submission-refused/);
});

for (const sickness of sweep(1, [undefined, 'fails-slowly', 'answers-slowly'])) {
	const node = `a full node that ${sickness ?? 'is sound'}`;
	test(`a message whose reply is lost is not sent again, although ${node} estimates nothing`, SWEPT, async () => {
		const ids = range(sickness ? 3 : 1, MINER);
		using world = await attached({ ids, ...(sickness && { epochMs: 30_000 }) });
		const [fullNode] = world.chain.fullNodes;
		await world.machine('first').installToken('sign');
		for (const caller of world.callers) caller.kill();
		await run(world, BORROW, ['mode', 'all', 'active']);
		if (sickness) await inject(world, `full-node-flaky lotus-1 ${sickness}`);
		const { around } = fullNode;
		let pushes = 0;
		fullNode.around = (method, serve) =>
			around(method, async () => {
				const answer = await serve();
				if (method === 'MpoolPushMessage') pushes++;
				return /MpoolPushMessage|GasEstimateMessageGas/.test(method) ? { status: 502, body: '' } : answer;
			});
		await lands(world, 1, close - world.chain.height);
		await world.epochs(4);
		assert.equal(pushes, 2 * ids.length);
	});
}

test(
	'a full node that fails half of its calls still gets the rescue printed, and each proof is paid once',
	LONG,
	async () => {
		using world = await attached();
		await world.machine('first').installToken('sign');
		await inject(world, 'full-node-flaky lotus-1');
		await world.until('the warning', () => world.notifications[0]);
		world.callers[0].kill();
		await run(world, ...(await notifiedCommands(world)));
		await world.runTo(close + 3);
		await assertPaidOnce(world, 2);
	},
);

test('a sealing message of the borrowed key is never replaced, and the operator hears that it blocks', async () => {
	using world = await attached();
	const { chain } = world;
	await world.machine('first').installToken('sign');
	await chain.call('Devnet.SetBaseFee', '1000000000');
	world.callers[0].kill();
	await run(world, ...(await notifiedCommands(world)));
	await world.runTo(open);
	const sealing = await pushStuck(world, chain.senderOf(MINER));
	await world.runTo(close - 20);
	assert.match(world.notifications.map(({ text }) => text).join(), /lotus mpool replace/);
	await world.runTo(close - 3);
	await chain.call('Devnet.SetBaseFee', '100');
	await world.runTo(close + 2);
	assert.deepEqual((await chain.call('Filecoin.StateSearchMsg', [], sealing, 100, false)).Message, sealing);
	await assertPaidOnce(world, 2);
});

test('a late rescue displaces no other message of the borrowed key, even if the reply to a push is lost', async () => {
	using world = await attached();
	const { chain } = world;
	await world.machine('first').installToken('sign');
	world.callers[0].kill();
	await run(world, ['mode', 'shadow']);
	await world.runTo(close - 9);
	const transfers: unknown[] = [];
	let pushes = 0;
	await run(world, BORROW);
	chain.fullNodes[0].around = async (method, serve) => {
		if (/^(Mpool|WalletSign|GasEstimateMessage)/.test(method) && chain.height < close)
			transfers.push(
				(await chain.callAt(0, 'Filecoin.MpoolPushMessage', transferFrom(chain.senderOf(MINER)), null)).CID,
			);
		const answer = await serve();
		return method.startsWith('MpoolPush') && pushes++ === 0 ? { status: 502, body: '' } : answer;
	};
	await run(world, ['mode', 'active']);
	await world.runTo(close + 3);
	assert.ok(transfers.length > 0);
	for (const cid of transfers)
		assert.deepEqual((await chain.call('Filecoin.StateSearchMsg', [], cid, 100, false))?.Message, cid);
	await assertPaidOnce(world, 2);
});

test('a rescue behind a dropped message pages in time, with the transfer that lets it land', LONG, async () => {
	using world = await attached();
	const { chain } = world;
	await world.machine('first').installToken('sign');
	world.callers[0].kill();
	const dropped = await chain.callAt(0, 'Filecoin.MpoolPushMessage', transferFrom(chain.senderOf(MINER)), null);
	await chain.call('Devnet.DropMessage', dropped.CID);
	await world.runTo(close - 16);
	await run(world, BORROW, ['mode', 'active']);
	const printed = () =>
		/`lotus send --from (\S+) --nonce (\d+) \1 0`/.exec(world.notifications.map(({ text }) => text).join());
	const [, key, nonce] = await world.until('the command', printed);
	const transfer = await chain.call('Filecoin.GasEstimateMessageGas', transferFrom(key), null, []);
	const signed = await chain.call('Filecoin.WalletSignMessage', key, { ...transfer, Nonce: Number(nonce) });
	await chain.call('Filecoin.MpoolPush', signed);
	await world.runTo(close + 3);
	await assertPaidOnce(world, 2);
});

test(
	'a node with a read token learns that the owner pays for proofs, and still knows it after a restart',
	LONG,
	async () => {
		using world = await attached();
		const { chain } = world;
		const node = world.machine('first');
		const { worker: owner, control } = chain.miner(MINER);
		const key = chain.senderOf(MINER);
		world.callers[0].server.addresses.DisableOwnerFallback = false;
		await chain.call('Devnet.SetBalance', key, `${3n * 10n ** 18n}`);
		chain.parts.node.chain.amend((state) => {
			const miner = { ...state.miners.get(MINER), owner, worker: control[0], control: [] };
			return { ...state, miners: new Map(state.miners).set(MINER, miner) };
		});
		await node.restart();
		for (await world.runTo(open - 4); chain.height < open + 20; await world.epochs(3))
			await chain.call('Filecoin.MpoolPushMessage', transferFrom(key), null);
		await lands(world);
		await node.restart();
		await world.epochs(12);
		assert.deepEqual(
			world.notifications.map(({ status }) => status),
			['firing', 'resolved'],
		);
		assert.match(world.notifications[0].text, /its next proof ends this alarm/);
		assert.deepEqual(
			(await world.verdicts()).map(({ state }) => state),
			['safe'],
		);
	},
);

test('a rescue at the last moment uses every slot for the open deadline', LONG, async () => {
	// The commands repeat some requests without sleeping, so those must not count as polls that take epochs.
	using world = await attached({ pollMs: 100 });
	await world.machine('first').installToken('sign');
	world.callers[0].kill();
	await world.runTo(close - 7);
	await run(world, BORROW, ['mode', 'active']);
	await world.runTo(close + 3);
	await assertPaidOnce(world, 2);
});

test('a proof that the full node sent while the node died is not sent again, and its fee is raised', async () => {
	using world = await attached();
	const { chain } = world;
	const node = world.machine('first');
	await node.installToken('sign');
	world.callers[0].kill();
	await run(world, BORROW, ['mode', 'active']);
	let isKilled = false;
	chain.fullNodes[0].around = async (method, serve) => {
		const answer = await serve();
		if (isKilled || !method.startsWith('MpoolPush') || !answer.body.includes('"result"')) return answer;
		isKilled = true;
		node.kill();
		await chain.call('Devnet.SetBaseFee', '1000000000', '200000000');
		return answer;
	};
	await world.until('the first push', () => isKilled, 60);
	await node.start();
	await lands(world, 1, 20);
	await world.epochs(3);
	await assertPaidOnce(world, 2);
});

test('a miner that has faulty sectors from a missed deadline is offered the rescue of its next one', async () => {
	using world = await attached();
	world.callers[0].kill();
	await world.skipTo(close + 1);
	await world.epochs(6);
	assert.deepEqual(world.chain.faults(MINER), [0, 1, 2]);
	const [{ rescue }] = await world.verdicts();
	await world.machine('first').installToken('sign');
	await run(world, ...commandsIn(rescue?.advice ?? assert.fail('no rescue is offered')));
	await lands(world, 2);
});
