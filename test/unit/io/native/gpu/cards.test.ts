import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { CardReader } from '../../../../../src/io/native/gpu/cards.ts';
import { answerSmi } from '../../../../support/fakes/nvidia-smi.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';

test('placeholders are no sizes, a lost card is an error, and arguments of a program are dropped', async () => {
	const lost = '0, GPU-aa, [GPU is lost], [GPU is lost], Default, [N/A], 7.5, Tesla T4';
	const listed = `${lost}\n1, GPU-bb, [N/A], [N/A], [N/A], [N/A], [N/A], NVIDIA GB10\n`;
	const users = 'GPU-bb, 7, [N/A], [Not Found]\nGPU-bb, 8, 2, /bin/curio --db-password=a/b\n';
	const reader = new CardReader(new ManualClock(), async ([query]) => (query.includes('apps') ? users : listed));
	const { cards, error } = await reader.read();
	assert.deepEqual([cards.length, cards[0].index, cards[0].freeBytes, error], [1, 1, undefined, lost]);
	assert.deepEqual([cards[0].computeMode, cards[0].hasMig, cards[0].capability], [undefined, false, undefined]);
	assert.deepEqual(
		cards[0].users.map(({ program }) => program),
		['curio', 'an unknown program'],
	);
});

test('a driver that lacks a field still lists its cards, with the other fields', async () => {
	const card = { uuid: 'GPU-aa', name: 'Tesla, the old one', fields: { compute_mode: 'Prohibited' } };
	const driver = { cards: [card], unknownField: 'compute_cap' };
	const { cards, error } = await new CardReader(new ManualClock(), async (args) => answerSmi(driver, args).text).read();
	assert.equal(error, undefined);
	assert.partialDeepStrictEqual(cards, [{ name: card.name, computeMode: 'Prohibited', capability: undefined }]);
});

test('a hung nvidia-smi is killed, and no other starts until it has exited', async () => {
	const clock = new ManualClock();
	const exit = Promise.withResolvers<string>();
	const runs: AbortSignal[] = [];
	const reader = new CardReader(clock, (_args, signal) => {
		runs.push(signal);
		return exit.promise;
	});
	const first = reader.read();
	clock.advance(60_000);
	assert.deepEqual([(await first).state, (await reader.read()).state], ['hung', 'hung']);
	assert.deepEqual(
		runs.map(({ aborted }) => aborted),
		[true],
	);
	exit.resolve('');
	await setImmediate();
	assert.equal((await reader.read()).state, 'answered');
});
