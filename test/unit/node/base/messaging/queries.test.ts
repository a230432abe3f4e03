import assert from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import { test } from 'node:test';
import { z } from 'zod';
import { makeMeshHomes } from '../../../../../src/cli/demo/mesh-homes.ts';
import { encodeCbor } from '../../../../../src/codec/cbor.ts';
import { PosterError } from '../../../../../src/domain/errors.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { BATCH } from '../../../../../src/node/base/messaging/batches.ts';
import { QUERY_TEXT_CHARS, sectorId, text } from '../../../../../src/node/base/messaging/bounds.ts';
import { MINER_NODES, QUERIES_AT_ONCE, Queries } from '../../../../../src/node/base/messaging/queries.ts';
import { MemoryStreams } from '../../../../support/fakes/memory-streams.ts';
import { systemClock } from '../../../../support/system-clock.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';

const GREET = { name: 'greet', callers: 'members', request: z.string(), response: z.string() };
const streams = new Map(['a', 'b'].map((id) => [id, new MemoryStreams(id, (peer) => streams.get(peer))]));
const [a, b] = [...streams].map(
	([id, own]) => new Queries({ streams: own, clock: systemClock }, id, () => ({ peers: [{ id: 'a' }, { id: 'b' }] })),
);
b.handle(GREET, (word, peer) => {
	if (word === '') throw new PosterError('no-word', 'the word is empty', { advice: 'Say hello.' });
	return `${word} ${peer}`;
});

test('a query reaches the handler of a peer or of the node itself', async () => {
	assert.equal(await a.ask('b', GREET, 'hello'), 'hello a');
	assert.equal(await b.ask('b', GREET, 'hello'), 'hello b');
});

test('a query for each of forty miners is answered, leaves calls free, and delays no other kind of query', async () => {
	const SLOW = { ...GREET, name: 'slow' };
	const gate = Promise.withResolvers();
	let running = 0;
	b.handle(SLOW, async (word) => {
		running++;
		await gate.promise;
		return word;
	});
	const words = Array.from({ length: 40 }, (_, index) => `f0${index}`);
	const answers = Promise.all(words.map((word) => a.ask('b', SLOW, word)));
	const cancel = new AbortController();
	const cancelled = a.ask('b', SLOW, 'late', { signal: cancel.signal });
	assert.equal(await a.ask('b', GREET, 'hello'), 'hello a');
	assert.equal(running, QUERIES_AT_ONCE);
	cancel.abort();
	await assert.rejects(cancelled, { code: 'stream-aborted' });
	gate.resolve();
	assert.deepEqual(await answers, words);
});

/** Asks the peer for forty miners at once. `answer` gets the miner's number. */
async function askFleet(t, name, answer) {
	const each = { name, callers: 'members', request: z.int(), response: z.string(), isBatched: true };
	b.handle(each, answer);
	const call = t.mock.method(streams.get('a'), 'call');
	const answers = Array.from({ length: 40 }, (_, miner) => a.ask('b', each, miner).catch(({ code }) => code));
	return { answers, calls: () => call.mock.callCount() };
}
const NUMBERS = Array.from({ length: 40 }, (_, miner) => String(miner));

test('batched queries share a call, and each gets its own answer or error', async (t) => {
	const { answers, calls } = await askFleet(t, 'each', (miner) => {
		if (miner === 7) throw new PosterError('no-miner', 'no such miner');
		return String(miner);
	});
	assert.deepEqual(await Promise.all(answers), NUMBERS.with(7, 'no-miner'));
	assert.equal(calls(), 2);
});

test('a slow miner does not hold up its batch, and large answers arrive whole', async (t) => {
	const gate = Promise.withResolvers();
	const large = 'x'.repeat(limits.queryResponseBytes / 3);
	const expected = NUMBERS.map((text, miner) => (miner >= 36 ? large : text));
	const { answers } = await askFleet(t, 'uneven', (miner) => (miner === 7 ? gate.promise : expected[miner]));
	assert.deepEqual(await Promise.all(answers.toSpliced(7, 1)), expected.toSpliced(7, 1));
	gate.resolve('late');
	assert.equal(await answers[7], 'late');
});

test('neither side handles a whole batch in one turn of the event loop', async (t) => {
	let turn = 0;
	let next = setImmediate(function count() {
		turn++;
		next = setImmediate(count);
	});
	t.after(() => clearImmediate(next));
	const { answers } = await askFleet(t, 'turns', () => String(turn));
	const [sent, received] = await Promise.all(
		[answers, answers.map((one) => one.then(() => turn))].map((all) => Promise.all(all)),
	);
	for (const turns of [sent, received]) assert.ok(new Set(turns).size >= 10, turns.join());
});

test('a batch that is full does not compute the remaining answers', async (t) => {
	const answer = t.mock.fn(() => 'x'.repeat(limits.queryResponseBytes / 3));
	b.handle({ ...GREET, name: 'large', isBatched: true }, answer);
	const answers = await a.ask(
		'b',
		BATCH,
		NUMBERS.map((word) => encodeCbor(['large', word])),
	);
	assert.deepEqual(
		answers.map(Boolean),
		NUMBERS.map((word) => word === '0'),
	);
	assert.ok(answer.mock.callCount() < 10);
});

test('a large response is encoded again only when a part of it changes', async (t) => {
	const check = t.mock.fn(() => true);
	const response = z.object({ word: z.string(), list: z.array(z.int()) });
	const query = { ...GREET, name: 'bulky', response };
	const list = [1, 2];
	b.handle(
		{ ...query, response: response.refine(check) },
		(word) => ({ word, list }),
		() => list,
	);
	for (const [word, isEncoded] of [
		['x', true],
		['x', false],
		['y', true],
	]) {
		check.mock.resetCalls();
		assert.deepEqual(await a.ask('b', query, word), { word, list });
		assert.equal(check.mock.callCount() > 0, isEncoded);
	}
});

test('a batch runs neither another batch nor a query that may change something', async () => {
	let runs = 0;
	b.handle({ ...GREET, name: 'change' }, () => String(++runs));
	b.handle({ ...GREET, name: 'read', isBatched: true }, () => String(++runs));
	const [change, read] = ['change', 'read'].map((name) => encodeCbor([name, 'x']));
	const answers = await a.ask('b', BATCH, [change, encodeCbor(['batch', [read, read]]), read]);
	assert.deepEqual([answers.map(Boolean), runs], [[false, false, true], 1]);
});

test('a caller that aborts does not wait for its batch', async () => {
	const HELD = { ...GREET, name: 'held', isBatched: true };
	b.handle(HELD, (word) => word);
	const { promise: never } = Promise.withResolvers();
	const clock = { after: () => () => undefined, sleep: () => never };
	const asker = new Queries({ streams: new MemoryStreams('a', (id) => streams.get(id)), clock }, 'a', () => ({
		peers: [],
	}));
	const stop = new AbortController();
	await asker.ask('b', HELD, 'first');
	const second = asker.ask('b', HELD, 'second', { signal: stop.signal });
	stop.abort();
	await assert.rejects(second, { code: 'stream-aborted' });
});

test('a failed query rejects with its cause', async () => {
	await assert.rejects(a.ask('b', GREET, ''), { code: 'no-word', advice: 'Say hello.' });
	await assert.rejects(b.ask('a', GREET, 'hello'), { code: 'query-unknown' });
	await assert.rejects(a.ask('b', { ...GREET, request: z.int() }, 1), { code: 'query-format' });
	await assert.rejects(a.ask('b', GREET, 'x'.repeat(20_000)), { code: 'query-too-long' });
});

test('the operator key authorizes its own node while the key is there, and no other node', async (t) => {
	const root = temporaryFolder('poster-queries-', t);
	const members = ['operator', 'server', 'other'].map((name) => ({ name, example: 'bootstrap', roles: ['bootstrap'] }));
	const miners = [{ miner: 1000, sender: 'f01000' }];
	const homes = [...(await makeMeshHomes({ root, network: 'testing', miners, members, config: {} })).values()];
	const peers = homes.map(({ identity }) => ({ id: identity.id, roles: ['bootstrap'], miners: [] }));
	const wires = new Map(peers.map(({ id }) => [id, new MemoryStreams(id, (peer) => wires.get(peer))]));
	const [operator, server, other] = peers.map(
		({ id }, i) => new Queries({ streams: wires.get(id), clock: systemClock }, id, () => ({ peers }), homes[i]),
	);
	const request = z.looseObject({ miner: z.int() });
	const ECHO = { name: 'echo', callers: MINER_NODES, request, response: request };
	server.handle(ECHO, (value) => value);
	const granted = await operator.ask(peers[1].id, ECHO, { miner: 1000 });
	assert.equal(granted.grant.length, 64);
	const refusal = { code: 'echo-refused', message: /f01000/, advice: /operator\.key/ };
	await assert.rejects(other.ask(peers[1].id, ECHO, granted), refusal);
	await rm(homes[0].paths.operatorKey);
	await assert.rejects(operator.ask(peers[1].id, ECHO, { miner: 1000 }), refusal);
});

test('a long text is cut in both directions, and a number out of range is an expected error', async () => {
	const long = 'x'.repeat(QUERY_TEXT_CHARS + 1);
	const CUT = { ...GREET, name: 'cut', request: text, response: text };
	b.handle(CUT, (word) => `${word.length} ${long}`);
	const reply = await a.ask('b', { ...GREET, name: 'cut' }, long);
	assert.deepEqual([Number.parseInt(reply, 10), reply.length], [QUERY_TEXT_CHARS, QUERY_TEXT_CHARS]);
	await assert.rejects(a.ask('b', { ...GREET, request: sectorId }, 2 ** 53 - 1), { code: 'query-format' });
});
