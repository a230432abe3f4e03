import assert from 'node:assert/strict';
import { test } from 'node:test';
import { z } from 'zod';
import { PosterError } from '../../../../../src/domain/errors.ts';
import { Queries } from '../../../../../src/node/base/messaging/queries.ts';
import { MemoryStreams } from '../../../../support/fakes/memory-streams.ts';

const GREET = { name: 'greet', request: z.string(), response: z.string() };
const streams = new Map(['a', 'b'].map((id) => [id, new MemoryStreams(id, (peer) => streams.get(peer))]));
const [a, b] = [...streams].map(([id, own]) => new Queries(own, id));
b.handle(GREET, (word, peer) => {
	if (word === '') throw new PosterError('no-word', 'the word is empty', { advice: 'Say hello.' });
	return `${word} ${peer}`;
});

test('a query reaches the handler of a peer or of the node itself', async () => {
	assert.equal(await a.ask('b', GREET, 'hello'), 'hello a');
	assert.equal(await b.ask('b', GREET, 'hello'), 'hello b');
});

test('a failed query rejects with its cause', async () => {
	await assert.rejects(a.ask('b', GREET, ''), { code: 'no-word', advice: 'Say hello.' });
	await assert.rejects(b.ask('a', GREET, 'hello'), { code: 'query-unknown' });
	await assert.rejects(a.ask('b', { ...GREET, request: z.int() }, 1), { code: 'query-format' });
	await assert.rejects(a.ask('b', GREET, 'x'.repeat(20_000)), { code: 'query-too-long' });
});
