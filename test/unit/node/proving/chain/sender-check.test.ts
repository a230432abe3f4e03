import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { PosterError } from '../../../../../src/domain/errors.ts';
import { type AttoFil, attoFil, epoch } from '../../../../../src/domain/ids.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { adviceOf } from '../../../../../src/domain/monitoring/setup.ts';
import { PROGRAMS } from '../../../../../src/node/programs/index.ts';
import { SenderCheck } from '../../../../../src/node/proving/chain/sender-check.ts';
import type { Wallet } from '../../../../../src/ports/wallet.ts';
import { startChain } from '../../../../support/chain-bench.ts';
import { BENCH_MINER, MINER, SHORT_POLICY } from '../../../../support/devnet-bench.ts';

const ABSENT = 'f15ihq5ibzwki2b4ep2f46avlkrqzhpqgtga7pdrq';

/** A paused chain that counts lookups of the miner's addresses. */
async function setup(t: TestContext) {
	const { devnet, chain, sender: worker, close } = await startChain(BENCH_MINER, { policy: SHORT_POLICY });
	t.after(close);
	const minerInfo = t.mock.method(chain, 'minerInfo').mock;
	const { key: at } = await chain.head();
	const check = (maxFee?: AttoFil, wallet?: Pick<Wallet, 'checkKey'>) => new SenderCheck(chain, () => maxFee, wallet);
	const ask = (sender: string, periodStart = 0) => ({
		miner: MINER,
		sender,
		periodStart: epoch(periodStart),
		at,
		baseFee: 100n,
	});
	const workerId = await chain.lookupId(worker, at);
	const { balance } = await chain.actor(worker, at);
	return { chain, minerInfo, worker, workerId, faucet: devnet.faucet, check, ask, balance };
}

test('a sender that the miner drops is a fault at the next head, and the fix keeps the other control addresses', async (t) => {
	const { worker, check, ask, minerInfo } = await setup(t);
	const senders = check();
	assert.equal((await senders.read(ask(worker))).fault, null);
	minerInfo.mockImplementation(async () => ({ owner: 'f07', worker: 'f07', controlAddresses: ['f08', 'f09'] }));
	const { fault } = await senders.read(ask(worker));
	assert.match(
		adviceOf(fault, { software: PROGRAMS.lotus }),
		new RegExp(`control set --really-do-it f08 f09 ${worker}\``),
	);
	assert.doesNotMatch(adviceOf(fault, {}), /lotus-miner/);
});

test('a pending change of the worker is a fault only if the sender would lose control', async (t) => {
	const { worker, check, ask, minerInfo, workerId } = await setup(t);
	const pending = { owner: 'f07', worker: workerId, controlAddresses: [], workerChange: { to: 'f08', epoch: 950 } };
	const reasonWith = async (info) => {
		minerInfo.mockImplementation(async () => ({ ...pending, ...info }));
		return (await check().read(ask(worker))).fault?.reason;
	};
	assert.match(await reasonWith({}), /stops being the worker of f0\d+ at epoch 950/);
	assert.match((await check(1n).read(ask(worker))).fault.reason, /fee limit/, 'a present fault comes first');
	assert.equal(await reasonWith({ workerChange: undefined }), undefined);
	assert.equal(await reasonWith({ controlAddresses: [workerId] }), undefined);
	assert.equal(await reasonWith({ owner: workerId }), undefined);
});

test('a sender that the miner does not authorize is a fault, rechecked at each head', async (t) => {
	const { faucet, worker, check, ask, minerInfo } = await setup(t);
	const senders = check();
	for (let head = 1; head <= 2; head++) {
		const { fault } = await senders.read(ask(faucet));
		assert.match(fault?.reason ?? '', /is not the owner, the worker or a control address of f01001/);
		assert.match(fault?.advice ?? '', /sender in the roster/);
		assert.equal(minerInfo.callCount(), head);
	}
	assert.equal((await senders.read(ask(worker))).fault, null, 'the roster names another one');
});

test('a sender that is not on chain is a fault and does not fail the read', async (t) => {
	const { check, ask } = await setup(t);
	const { nonce, fault } = await check().read(ask(ABSENT));
	assert.equal(nonce, 0);
	assert.match(fault?.reason ?? '', /does not exist on the chain/);
	assert.match(adviceOf(fault, {}), new RegExp(`lotus send ${ABSENT} 1`));
});

test('only a signing node requires funds for one message', async (t) => {
	const { worker, balance, check, ask } = await setup(t);
	assert.equal((await check(attoFil(2n * balance)).read(ask(worker))).fault, null, 'the limit may exceed the balance');
	const expensive = { ...ask(worker), baseFee: balance / 1_000_000n };
	const { fault } = await check(100n * balance).read(expensive);
	assert.match(fault.reason, /one proof costs up to 270000 FIL. The balance of \w+, 10000 FIL, does not pay for that/);
	assert.match(adviceOf(fault, {}), /^Fund the sender with 660000 FIL\. `lotus send \w+ 660000`/);
	assert.equal((await check().read(expensive)).fault, null);
});

test('a missing key is a fault, a failing lookup is none, and neither fails the read', async (t) => {
	const { worker, check, ask } = await setup(t);
	let trouble: PosterError | undefined = new PosterError('wallet-no-key', 'no key of it', { advice: 'import it' });
	const wallet = {
		checkKey: async () => {
			if (trouble !== undefined) throw trouble;
		},
	};
	assert.equal((await check(undefined, wallet).read(ask(worker))).fault, null, 'others sign for the miner');
	const senders = check(attoFil(10n ** 18n), wallet);
	assert.deepEqual((await senders.read(ask(worker))).fault, { reason: 'no key of it', advice: 'import it' });
	trouble = undefined;
	assert.equal((await senders.read(ask(worker))).fault, null, 'looked at again at each head');
	for (const code of ['chain-timeout', 'chain-rpc']) {
		trouble = new PosterError(code, 'the lookup fails');
		assert.equal((await senders.read(ask(worker, 60))).fault, null, 'the key may well be there');
	}
});

test('a fee limit below the price of one proof is a fault', async (t) => {
	const { worker, check, ask } = await setup(t);
	const cost = (100n + limits.postPremium) * BigInt(limits.postGas);
	assert.equal((await check(cost).read(ask(worker))).fault, null);
	const { fault } = await check(cost - 1n).read(ask(worker));
	assert.match(fault.reason, /^At a base fee of 100 attoFIL/);
	assert.match(fault.advice, /max_fee_fil .* at least "0.0000066"/);
});

test('a trial message shows a hung wallet and a failing estimate', async (t) => {
	const { worker, check, ask, chain } = await setup(t);
	let trouble: PosterError | undefined;
	const fail = async () => trouble && Promise.reject(trouble);
	const senders = check(10n ** 18n, { checkKey: fail, sign: fail });
	const rehearse = async () => (await senders.rehearse(ask(worker)))?.reason;
	assert.equal(await rehearse(), undefined);
	trouble = new PosterError('chain-timeout', 'the remote wallet hangs');
	assert.equal(await rehearse(), `${worker} cannot sign: the remote wallet hangs`);
	trouble = undefined;
	t.mock.method(chain, 'estimateGas', () => Promise.reject(new PosterError('chain-rpc', 'method not allowed')));
	assert.match((await senders.rehearseEstimate(ask(worker))).reason, /^Gas estimation fails.*: method not allowed/);
	for (const code of ['chain-unreachable', 'verifier-unavailable']) {
		trouble = new PosterError(code, 'not the fault of the wallet');
		await assert.rejects(rehearse(), trouble);
	}
});

test('a key that a trial message finds missing is a fault within the same proving period', async (t) => {
	const { worker, check, ask } = await setup(t);
	let hasKey = true;
	const fail = async () => hasKey || Promise.reject(new PosterError('wallet-no-key', 'the key is gone'));
	const senders = check(10n ** 18n, { checkKey: fail, sign: fail });
	assert.equal((await senders.read(ask(worker))).fault, null);
	hasKey = false;
	await assert.rejects(senders.rehearse(ask(worker)), { code: 'wallet-no-key' });
	assert.equal((await senders.read(ask(worker))).fault.reason, 'the key is gone');
});
