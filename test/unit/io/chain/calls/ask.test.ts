/** The rules of the client, against scripted full nodes on a manual clock. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { raceSignal } from 'race-signal';
import { limits } from '../../../../../src/domain/limits.ts';
import { shareChain } from '../../../../../src/io/chain/share-chain.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { openChain } from '../client.ts';

const AT = ['bafy2bzacebvc3rdem6dl6mjudhte777iuq44qv5rzk7h6iq2ffjnciuacnpic'];
const RESULTS = { StateNetworkName: 'testing', MpoolGetNonce: 7, StateMinerPartitions: [], WalletHas: true };
const HANGS = new Promise(() => undefined);
const serves = () => undefined;
const only = (method, answer) => (called) => (called === method ? answer : undefined);

/** A script returns a full node's answer to a method, or undefined for the proper one. A test may replace it. */
function open(t, ...scripts) {
	const clock = new ManualClock();
	const calls = scripts.map(() => []);
	const post = async ({ url, json }, signal) => {
		const index = Number(new URL(url).port) - 1;
		const method = json.method.replace('Filecoin.', '');
		calls[index].push(method);
		const answer = await raceSignal(Promise.resolve(scripts[index](method)), signal);
		const body = JSON.stringify({ id: 1, ...(answer?.error ? answer : { result: RESULTS[method] }) });
		return { status: 200, type: '', body: Buffer.from(answer?.status ? '' : body), ...answer };
	};
	const endpoints = scripts.map((_, index) => ({ url: `http://lotus.invalid:${index + 1}/rpc/v1` }));
	const chain = openChain(t, { endpoints }, { clock, http: { post } });
	/** Lets time pass until the call ends, or for `mostMs`. */
	const run = async (call, mostMs = 600_000) => {
		const start = clock.now();
		let outcome: object | undefined;
		void Promise.allSettled([call]).then(([settled]) => (outcome = settled));
		for (await setImmediate(); outcome === undefined && clock.now() - start < mostMs; await setImmediate())
			clock.advance(50);
		return { ...outcome, ms: clock.now() - start };
	};
	const { submitting: proving, monitoring } = shareChain(chain);
	const needed = () => proving.partitions(1000, 0, AT);
	return { chain, clock, scripts, calls, run, proving, monitoring, needed };
}

for (const status of [429, 503]) {
	test(`an optional method that gets HTTP ${status} is given up soon, and delays no needed call`, async (t) => {
		const { run, proving, needed, clock } = open(t, only('MpoolGetNonce', { status, retryAfter: '60' }));
		await needed();
		const refused = run(proving.nextNonce('f1'));
		await setImmediate();
		const before = clock.now();
		await needed();
		assert.equal(clock.now(), before);
		const { status: outcome, ms } = await refused;
		assert.deepEqual([outcome, ms <= 2_000], ['rejected', true]);
		assert.ok((await run(proving.nextNonce('f1'))).ms <= 500, 'the next call hardly waits');
	});
}

test('a needed call that is always refused ends too, and the next one finds the repair', async (t) => {
	const { run, needed, scripts, chain, clock } = open(t, only('StateMinerPartitions', { status: 429 }));
	const { status, ms } = await run(needed());
	assert.ok(status === 'rejected' && ms >= limits.rateLimitMs && ms < 120_000, `${status} after ${ms} ms`);
	assert.partialDeepStrictEqual(await run(chain.networkName()), { status: 'fulfilled' });
	scripts[0] = serves;
	clock.advance(16_000);
	assert.partialDeepStrictEqual(await run(needed()), { status: 'fulfilled' });
});

test('after a long run of refusals, a node still tries within 16 s, whatever Retry-After says', async (t) => {
	const { run, needed, scripts, clock } = open(t, () => ({ status: 429, retryAfter: '60' }));
	assert.equal((await run(needed())).status, 'rejected');
	scripts[0] = serves;
	clock.advance(16_000);
	assert.partialDeepStrictEqual(await run(needed()), { status: 'fulfilled' });
});

test("a wallet's refused question is given up soon, because each view waits for it", async (t) => {
	const { run, needed, chain } = open(t, only('WalletHas', { status: 429 }));
	await needed();
	const { status, ms } = await run(chain.walletHas('f1'));
	assert.deepEqual([status, ms <= 2_000], ['rejected', true]);
});

test('Retry-After holds up a command, but not a node without another full node', async (t) => {
	for (const [status, isCommand, ms] of [
		[429, false, 250],
		[429, true, 60_000],
		[503, false, 250],
		[503, true, 60_000],
	]) {
		let calls = 0;
		const { run, needed, chain } = open(t, () => (calls++ === 0 ? { status, retryAfter: '60' } : undefined));
		if (isCommand) chain.repeatTimeouts();
		assert.partialDeepStrictEqual(await run(needed()), { status: 'fulfilled', ms });
	}
});

for (const [what, refusal] of Object.entries({
	'HTTP 503': () => ({ status: 503 }),
	'a JSON-RPC error': () => ({ error: { code: -32005, message: 'Rate limit exceeded' } }),
	'an error that we do not know': () => ({ error: { code: 1, message: 'quota used up' } }),
	'a dropped connection': () => Promise.reject(new Error('socket hang up')),
})) {
	test(`a limit of five calls a second that answers with ${what} fails no call`, async (t) => {
		const served = [];
		const { run, needed, clock, calls } = open(t, () => {
			if (served.filter((time) => time > clock.now() - 1_000).length >= 5) return refusal();
			served.push(clock.now());
		});
		assert.partialDeepStrictEqual(await run(Promise.all(Array.from({ length: 100 }, needed))), { status: 'fulfilled' });
		// Only first attempts show that an unknown error concerns all calls, so more repeats come before each pause.
		assert.ok(calls[0].length < (what.includes('not know') ? 500 : 250), `${calls[0].length} attempts`);
	});
}

test("one miner's failing state does not delay the calls for the others", async (t) => {
	const { run, needed, proving, scripts, clock } = open(t, serves);
	await needed();
	scripts[0] = only('StateMinerDeadlines', { error: { code: 1, message: 'failed to load state' } });
	for (let second = 0; second < 60; second++, clock.advance(1_000)) {
		assert.partialDeepStrictEqual(await run(proving.deadlines(1001, AT)), { status: 'rejected', ms: 0 });
		assert.partialDeepStrictEqual(await run(Promise.all([needed(), needed()])), { status: 'fulfilled', ms: 0 });
	}
});

test('a full node that refuses our token is no alternative, until it accepts it', async (t) => {
	let refusals = 0;
	const limited = () => (refusals-- > 0 ? { status: 429 } : undefined);
	const { run, needed, chain, scripts, calls } = open(t, limited, () => ({ status: 401 }));
	await chain.compareHeads();
	refusals = 1;
	assert.partialDeepStrictEqual(await run(needed()), { status: 'fulfilled', ms: 250 });
	scripts[1] = serves;
	await [...chain.checks('read').values()][1]().catch(() => undefined);
	refusals = 1;
	await run(needed());
	assert.equal(calls[1].at(-1), 'StateMinerPartitions');
});

test('a refused token does not hide the outage of the other full node', async (t) => {
	const { run, chain } = open(t, only('StateNetworkName', HANGS), () => ({ status: 401 }));
	await run(chain.networkName());
	assert.equal(chain.whyNoneServes?.error.code, 'chain-timeout');
});

test("a full node that is down is tried last, also for a borrowed key's message", async (t) => {
	const { run, needed, chain, proving, calls } = open(t, () => HANGS, serves);
	await run([...chain.checks('read').values()][0]());
	assert.partialDeepStrictEqual(await run(needed()), { status: 'fulfilled', ms: 0 });
	const gas = { gasLimit: 1, gasFeeCap: 1n, gasPremium: 1n };
	const message = { from: 'f0100', to: 'f01000', nonce: 0, value: 0n, method: 5, params: new Uint8Array(), ...gas };
	assert.equal((await run(proving.pushMessage(message))).ms, 0);
	assert.deepEqual([calls[0], calls[1].at(-1)], [['ChainHead'], 'MpoolPushMessage']);
});

test('hung optional calls leave places for the needed ones', async (t) => {
	const { run, needed, proving } = open(t, only('MpoolGetNonce', HANGS));
	for (let i = 0; i < 40; i++) proving.nextNonce('f1').catch(() => undefined);
	assert.partialDeepStrictEqual(await run(needed()), { status: 'fulfilled', ms: 0 });
});

test('slow monitoring leaves room for proving, and a hung call of proving only slows monitoring', async (t) => {
	const { run, needed, chain, monitoring, calls } = open(t, (method) =>
		method === 'StateNetworkName' ? undefined : HANGS,
	);
	needed().catch(() => undefined);
	for (let i = 0; i < 100; i++) monitoring.nextNonce('f1').catch(() => undefined);
	const started = () => calls[0].filter((method) => method === 'MpoolGetNonce').length;
	await run(HANGS, 4_900);
	assert.equal(started(), 0);
	await run(HANGS, 20_000);
	assert.equal(started(), 4);
	assert.partialDeepStrictEqual(await run(chain.networkName()), { status: 'fulfilled', ms: 0 });
});
