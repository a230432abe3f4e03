/** The embedded chain's fee market and message relay, driven through JSON-RPC. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { startDevnet } from '../../src/devnet/devnet.ts';
import { BENCH_MINER, MINER, SHORT_POLICY } from '../support/devnet-bench.ts';
import { TagVerifier } from '../support/fakes/tag-verifier.ts';
import { memoryLog } from '../support/memory-log.ts';
import { systemClock } from '../support/system-clock.ts';

const BASE_FEE = 1_000_000_000n;
const PREMIUM = 200_000_000n;
const ONE_FIL = { MaxFee: String(10n ** 18n) };

/** A chain with two full nodes and 20 empty tipsets. */
async function start(t: TestContext) {
	const devnet = await startDevnet(
		{ miners: [BENCH_MINER], policy: SHORT_POLICY, running: false, fullNodes: 2 },
		{ verifier: new TagVerifier(), clock: systemClock, log: memoryLog() },
	);
	t.after(() => devnet.close());
	const call = async <T>(method: string, params: readonly unknown[], index = 0): Promise<T> => {
		const response = await fetch(devnet.urls[index] ?? '', {
			method: 'POST',
			headers: { Authorization: `Bearer ${devnet.tokens.admin}` },
			body: JSON.stringify({ jsonrpc: '2.0', id: 1, method, params }),
		});
		const { result, error } = (await response.json()) as { result: T; error?: { message: string } };
		if (error !== undefined) throw new Error(error.message);
		return result;
	};
	const sender = devnet.workers.get(MINER)?.address ?? '';
	const transfer = {
		Version: 0,
		To: devnet.faucet,
		From: sender,
		Nonce: 0,
		Value: '0',
		Method: 0,
		Params: null,
		GasLimit: 0,
		GasFeeCap: '0',
		GasPremium: '0',
	};
	const mine = (count: number): Promise<unknown> => call('Devnet.Mine', [count, 0]);
	await mine(20);
	return {
		call,
		mine,
		sender,
		transfer,
		chain: devnet.node.chain,
		push: async (gasPremium: bigint, gasFeeCap: bigint, index = 0): Promise<void> => {
			const message = { ...transfer, GasPremium: String(gasPremium), GasFeeCap: String(gasFeeCap) };
			await call('Filecoin.MpoolPushMessage', [message, ONE_FIL], index);
		},
		pending: async (index = 0): Promise<number> => (await call<[]>('Filecoin.MpoolPending', [null], index)).length,
		premium: async (epochs: number): Promise<bigint> =>
			BigInt(await call<string>('Filecoin.GasEstimateGasPremium', [epochs, sender, 0, null])),
	};
}

for (const [what, premium, feeCap, lands] of [
	['a higher premium lands', PREMIUM + 1n, BASE_FEE + PREMIUM + 1n, true],
	['an equal premium waits', PREMIUM, 2n * BASE_FEE, false],
	['a higher premium that the fee cap does not cover waits', 2n * PREMIUM, BASE_FEE + PREMIUM, false],
] as const) {
	test(`in full blocks ${what}`, async (t) => {
		const { call, mine, push, pending } = await start(t);
		await call('Devnet.SetBaseFee', [String(BASE_FEE), String(PREMIUM)]);
		await push(premium, feeCap);
		await mine(3);
		assert.equal(await pending(), lands ? 0 : 1);
		await call('Devnet.SetBaseFee', [String(BASE_FEE)]);
		await mine(1);
		assert.equal(await pending(), 0, 'every message lands when the competition ends');
	});
}

test('the premium estimate ignores the head, and follows once a quarter of its tipsets are full', async (t) => {
	const { call, mine, premium, transfer } = await start(t);
	const estimates = (): Promise<bigint[]> => Promise.all([0, 1, 2, 10].map(premium));
	await call('Devnet.SetBaseFee', [String(BASE_FEE), String(PREMIUM)]);
	await mine(1);
	assert.deepEqual(await estimates(), [200_000n, 200_000n, 150_000n, 100_000n]);
	await mine(1);
	assert.deepEqual(await estimates(), [PREMIUM, PREMIUM, 150_000n, 100_000n]);
	await mine(4);
	assert.deepEqual(await estimates(), [PREMIUM, PREMIUM, PREMIUM, 100_000n]);
	await mine(1);
	const filled = await call<typeof transfer>('Filecoin.GasEstimateMessageGas', [transfer, ONE_FIL, null]);
	assert.deepEqual([filled.GasPremium, filled.GasFeeCap], [PREMIUM, (BASE_FEE * 2699n) / 256n + PREMIUM].map(String));
});

test('a free base fee rises by an eighth per tipset, to about eight times the competing premium', async (t) => {
	const { call, mine, chain } = await start(t);
	await call('Devnet.SetBaseFee', [null, '1000']);
	await mine(2);
	assert.equal(chain.head.header.parentBaseFee, 113n);
	await mine(150);
	assert.equal(chain.head.header.parentBaseFee, 7993n);
});

test('a full node that does not relay keeps its messages until it relays again', async (t) => {
	const { call, mine, push, pending, sender } = await start(t);
	const nonce = (index: number): Promise<number> => call('Filecoin.MpoolGetNonce', [sender], index);
	await call('Devnet.Freeze', [true, 1]);
	await push(300_000n, 400_000n, 1);
	await push(300_000n, 400_000n, 1);
	await mine(2);
	assert.deepEqual([await pending(0), await pending(1), await nonce(0), await nonce(1)], [0, 2, 0, 2]);
	await push(100_000n, 400_000n, 0);
	await mine(1);
	assert.deepEqual([await pending(0), await pending(1)], [0, 1], 'a cheaper message took the first nonce');
	await call('Devnet.Freeze', [false, 1]);
	await mine(1);
	assert.deepEqual([await pending(1), await nonce(0)], [0, 2]);
	await assert.rejects(call('Devnet.Freeze', [true, 2]), /full node 2 does not exist/);
});

test("a full node assigns the higher of its own counter and the mpool's next nonce, as Lotus does", async (t) => {
	const { call, sender, transfer } = await start(t);
	const send = (index = 0) =>
		call<{ CID: unknown; Message: { Nonce: number } }>('Filecoin.MpoolPushMessage', [transfer, null], index);
	const atOnce = await Promise.all([send(), send()]);
	assert.deepEqual(
		atOnce.map(({ Message }) => Message.Nonce).sort((a, b) => a - b),
		[0, 1],
	);
	assert.equal((await send(1)).Message.Nonce, 2);
	await call('Devnet.DropMessage', [(await send()).CID]);
	assert.equal(await call('Filecoin.MpoolGetNonce', [sender]), 3);
	assert.equal((await send()).Message.Nonce, 4);
	assert.equal((await send(1)).Message.Nonce, 3);
});
