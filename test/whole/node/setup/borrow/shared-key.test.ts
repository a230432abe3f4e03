/** The miner software also sends with a borrowed key. Each proof is sent once, and displaces no other message. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { range } from '../../../../sim/whole/layout.ts';
import {
	assertPaidOnce,
	attached,
	BORROW,
	close,
	lands,
	MINER,
	notifiedCommands,
	open,
	pushStuck,
	run,
	transferFrom,
} from '../../../../sim/whole/steps/borrowing.ts';
import { inject } from '../../../../sim/whole/steps/monitored.ts';
import { LONG, SWEPT, sweep } from '../../../../support/sweep.ts';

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

test(
	'the first full node assigns every nonce, and the fallback does so only while the first is down',
	LONG,
	async () => {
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
	},
);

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

test('a proof that the full node sent while the node died is not sent again, and its fee is raised', LONG, async () => {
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
