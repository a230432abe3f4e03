import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SLOW_READ_MS, UNREAD_HEADS, UNREAD_MS } from '../../../../src/core/deadlines/chain-view.ts';
import { view } from '../../../../src/core/poster.ts';
import { attoFil, epoch, hex32 } from '../../../../src/domain/ids.ts';
import { CoreBench, MINER, OTHER_MINER } from '../../../support/core.ts';

test("miner-unread is raised while heads arrive without the miner's state", () => {
	const bench = new CoreBench({ self: ['chain'] });
	const unread = (): readonly string[] =>
		view(bench.state, bench.now).alarms.flatMap(({ code, subject }) => (code === 'miner-unread' ? [subject] : []));
	let at = 165;
	const heads = (count: number, errors = []): void => {
		for (let i = 0; i < count; i++) bench.give({ type: 'head', epoch: epoch(++at), errors });
	};
	const read = (pool: [] | null = []): void => {
		const sender = { address: 'f1a', nonce: 0, pool };
		for (const miner of [MINER, OTHER_MINER]) {
			const told = { miner, epoch: epoch(at), challenges: [], baseFee: attoFil(100n), sender };
			bench.give({ type: 'chain-view', view: told });
		}
	};
	heads(5 * UNREAD_HEADS);
	assert.deepEqual(unread(), [], 'a burst of heads leaves no time for a read');
	read();
	heads(1);
	for (let ms = 0; ms < UNREAD_MS; ms += 1_000) bench.second();
	const errors = [{ miner: MINER, error: 'no state' }];
	heads(UNREAD_HEADS - 1, errors);
	assert.deepEqual(unread(), []);
	heads(1, errors);
	assert.deepEqual(unread(), ['f01000'], 'the other read is only slow');
	for (let ms = UNREAD_MS; ms < SLOW_READ_MS; ms += 1_000) bench.second();
	heads(1);
	assert.deepEqual(unread(), ['f01000', 'f02000']);
	read(null);
	assert.deepEqual(unread(), ['f01000', 'f02000'], 'nothing is signed without the pool');
	read();
	assert.deepEqual(unread(), []);
	// After a long outage, the first heads arrive before the first view.
	at += 1_000;
	heads(1);
	assert.deepEqual(unread(), []);
});

test('failed reads get the longer time while the full node is degraded', () => {
	const bench = new CoreBench({ self: ['chain'] });
	const isUnread = () =>
		view(bench.state, bench.now).alarms.some(({ code, subject }) => code === 'miner-unread' && subject === 'f01000');
	const sender = { address: 'f1a', nonce: 0, pool: [] };
	const told = { miner: MINER, epoch: epoch(165), challenges: [], baseFee: attoFil(100n), sender, isSlow: true };
	bench.give({ type: 'chain-view', view: told });
	const errors = [{ miner: MINER, error: 'no state' }];
	for (let i = 0; i < UNREAD_HEADS; i++) bench.give({ type: 'head', epoch: epoch(166 + i), errors });
	for (let ms = 0; ms < UNREAD_MS; ms += 1_000) bench.second();
	bench.give({ type: 'head', epoch: epoch(180), errors });
	assert.equal(isUnread(), false);
	for (let ms = UNREAD_MS; ms < SLOW_READ_MS; ms += 1_000) bench.second();
	bench.give({ type: 'head', epoch: epoch(200), errors });
	assert.equal(isUnread(), true);
});

test("a miner's alarms clear when it leaves the roster", () => {
	const bench = new CoreBench({ self: ['chain', 'submitter'] });
	const alarms = () => view(bench.state, bench.now).alarms.map(({ code, subject }) => `${code} ${subject}`);
	const sender = { address: 'f1a', nonce: 0, pool: null, fault: { reason: 'no funds', advice: 'Fund it.' } };
	const told = { miner: OTHER_MINER, epoch: epoch(165), challenges: [], baseFee: attoFil(100n), sender };
	bench.give({ type: 'chain-view', view: told });
	for (let i = 0; i < UNREAD_HEADS; i++) bench.give({ type: 'head', epoch: epoch(166 + i) });
	for (let ms = 0; ms < SLOW_READ_MS; ms += 1_000) bench.second();
	bench.give({ type: 'head', epoch: epoch(200) });
	assert.deepEqual(alarms(), ['miner-unread f01000', 'miner-unread f02000', 'sender-refused f02000']);
	const { roster } = bench.state.roster;
	const miners = roster.miners.filter(({ miner }) => miner === MINER);
	bench.give({ type: 'roster', roster: { ...roster, version: 2, miners }, hash: hex32('12'.repeat(32)) });
	bench.give({ type: 'head', epoch: epoch(201) });
	assert.deepEqual(alarms(), ['miner-unread f01000']);
});
