import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { ChainView, Event } from '../../../../../src/core/api.ts';
import type { TipSet } from '../../../../../src/domain/chain/chain.ts';
import { PosterError } from '../../../../../src/domain/errors.ts';
import { actorId, attoFil, cidText, epoch, monoMs } from '../../../../../src/domain/ids.ts';
import { CHAIN_MINERS_AT_ONCE, ChainFollower } from '../../../../../src/node/proving/chain/follower.ts';
import type { ViewReader } from '../../../../../src/node/proving/chain/view-reader.ts';
import type { Chain } from '../../../../../src/ports/chain.ts';
import type { Clock } from '../../../../../src/ports/clock.ts';
import { memoryLog } from '../../../../support/memory-log.ts';
import { memoryMetrics } from '../../../../support/memory-metrics.ts';
import { hurried, systemClock } from '../../../../support/system-clock.ts';
import { until } from '../../../../support/until.ts';

/** A follower of this fake full node. By default it has no miners, and its clock rushes. */
function following(chain: Partial<Chain>, options = {}, clock = rushed): ChainFollower {
	return new ChainFollower(
		{ chain, clock, log: memoryLog(), metrics: memoryMetrics() },
		{ views: {}, miners: () => [], readsPool: false, enqueue: () => undefined, ...options },
	);
}

/** Advances one minute per reading and skips waits. */
let minutes = 0;
const rushed: Clock = { ...hurried(1), now: () => monoMs(minutes++ * 60_000) };
const silent: Chain['heads'] = async function* (signal) {
	await systemClock.sleep(60_000, signal);
	yield [];
};

function tipSetAt(height: number): TipSet {
	return { key: [cidText(`${height}`)], height: epoch(height), parents: [], parentBaseFee: attoFil(0n), timestamp: 0 };
}

/** A follower whose heads the test supplies. `read` stands in for the full node. */
function watching(t: TestContext, miners: number[], read: (miner: number) => Promise<void>, whyNoneServes?) {
	const lost: number[] = [];
	const heads: TipSet[] = [];
	let told = Promise.withResolvers<void>();
	const chain: Partial<Chain> = {
		async *heads(signal) {
			for (let next = 0; !signal.aborted; next++) {
				while (heads[next] === undefined) await told.promise;
				yield [{ type: 'apply', tipSet: heads[next] as TipSet }];
			}
		},
	};
	const views: string[] = [];
	const reader: Partial<ViewReader> = {
		read: async ({ miner, head }) => {
			await read(miner);
			return { miner, epoch: head.height, challenges: [], sender: {} } as ChainView;
		},
	};
	const options = {
		views: reader,
		miners: () => miners.map((id) => ({ miner: actorId(id), sender: `t0${id}` })),
		whyNoneServes,
		enqueue: (event) => {
			if (event.type === 'chain-view') views.push(`${event.view.miner}@${event.view.epoch}`);
			if (event.type === 'chain-lost') lost.push(views.length);
		},
	};
	const follower = following(chain, options, hurried(5));
	const tell = (height: number): void => {
		heads.push(tipSetAt(height));
		told.resolve();
		told = Promise.withResolvers();
	};
	follower.start(assert.ifError);
	t.after(() => follower.stop());
	return { views, lost, tell };
}

test('a slow miner does not delay others and then skips to the newest head', async (t) => {
	const large = Promise.withResolvers<void>();
	const { views, tell } = watching(t, [1001, 1002], (miner) => (miner === 1001 ? large.promise : Promise.resolve()));
	for (const height of [7, 8, 9]) {
		tell(height);
		await until('the other one is read', () => views.includes(`1002@${height}`));
	}
	large.resolve();
	await until('both are read', () => views.includes('1001@9'));
	assert.deepEqual(views, ['1002@7', '1002@8', '1002@9', '1001@7', '1001@9']);
});

test('failing miners cannot starve a healthy one of read slots', async (t) => {
	const broken = Array.from({ length: CHAIN_MINERS_AT_ONCE }, (_, index) => 1001 + index);
	const { views, tell } = watching(t, [...broken, 2000], (miner) =>
		miner === 2000 ? Promise.resolve() : Promise.reject(new PosterError('chain-rpc', 'no')),
	);
	for (const height of [7, 8, 9]) {
		tell(height);
		await until('it is read', () => views.includes(`2000@${height}`));
	}
	assert.deepEqual(views, ['2000@7', '2000@8', '2000@9'], 'once for each head');
});

for (const state of ['down', 'unfit', undefined]) {
	test(`a failed read discards the other views only in an outage: ${state ?? 'serving'}`, async (t) => {
		const error = new PosterError('chain-timeout', 'no');
		let reads = 0;
		const read = async (miner: number) => {
			if (miner !== 1001 || reads++ > 0) return;
			await until('the other one is read', () => views.length > 0);
			throw error;
		};
		const { views, lost, tell } = watching(t, [1001, 1002], read, () => state && { state, error });
		tell(7);
		await until('the failed read is repeated', () => views.includes('1001@7'));
		const others = views.filter((view) => view === '1002@7');
		assert.deepEqual([others.length, lost.length], state === 'down' ? [2, 1] : [1, 0]);
	});
}

test('a failed mpool read shows in the view, and a successful one is reused', async (t) => {
	const pools: unknown[] = [];
	const waiting = {
		messages: [],
		nextNonces: new Map([['t01001', 7]]),
		marketPremium: 500_000n,
		marketError: undefined,
	};
	let asked = 0;
	const chain: Partial<Chain> = {
		async *heads(signal) {
			yield [{ type: 'apply', tipSet: tipSetAt(7) }];
			await systemClock.sleep(60_000, signal);
		},
		pending: () => {
			asked++;
			return asked === 1 ? Promise.reject(new PosterError('chain-rpc', 'no')) : Promise.resolve(waiting.messages);
		},
		nextNonce: () => Promise.resolve(7),
		marketPremium: () => Promise.resolve(500_000n),
		includedGas: () => Promise.resolve([]),
	};
	const reader: Partial<ViewReader> = {
		read: async ({ pool }) => {
			pools.push(await pool);
			// On the second attempt the miner read fails and the mpool read succeeds.
			if (pools.length === 2) throw new PosterError('chain-rpc', 'no');
			return { challenges: [], sender: {} } as ChainView;
		},
	};
	const miners = () => [{ miner: actorId(1001), sender: 't01001' }];
	const follower = following(chain, { views: reader, miners, readsPool: true }, hurried(5));
	follower.start(assert.ifError);
	t.after(() => follower.stop());
	await until('it is read with its pool', () => pools.length === 3);
	assert.deepEqual([pools, asked], [[null, waiting, waiting], 2]);
});

test('an unexpected error in the follower is fatal', async () => {
	const bug = new TypeError('a bug');
	const failed = Promise.withResolvers<unknown>();
	const heads = () => {
		throw bug;
	};
	const follower = following({ heads });
	follower.start(failed.resolve);
	assert.equal(await failed.promise, bug);
	await follower.stop();
});

test('errors caused by shutdown are not fatal', async () => {
	const failures: unknown[] = [];
	const asked = Promise.withResolvers<void>();
	const head = () => new Promise(() => asked.resolve());
	const follower = following({ heads: silent, head });
	follower.start((error) => failures.push(error));
	await asked.promise;
	await follower.stop();
	assert.deepEqual(failures, []);
});

test('a slow ChainHead reply does not undo a newer head from the subscription', async (t) => {
	const events: Event[] = [];
	let polls = 0;
	const heads: Chain['heads'] = async function* () {
		await until('a poll is in flight', () => polls > 0);
		yield [{ type: 'apply', tipSet: tipSetAt(8) }];
	};
	const head = async () => {
		const height = polls++ === 0 ? 7 : 8;
		await until('the subscription has delivered', () => events.length > 0);
		return tipSetAt(height);
	};
	const follower = following({ heads, head }, { enqueue: (event) => events.push(event) });
	follower.start(assert.ifError);
	t.after(() => follower.stop());
	await until('the reply was handled', () => polls > 1);
	assert.deepEqual(events, [{ type: 'head', epoch: 8 }]);
});
