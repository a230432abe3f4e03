import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LastingError } from '../../../src/ports/lasting-error.ts';
import { memoryLog } from '../../support/memory-log.ts';

test('each cause is logged when it begins and when its last subject succeeds', () => {
	const log = memoryLog();
	const error = new LastingError(log, 'cannot read');
	const levels = () => log.entries.map(({ level }) => level).filter((level) => level !== 'debug');
	error.failed('no such miner', {}, 'c');
	for (const miner of ['a', 'b', 'a', 'b']) error.failed('refused', {}, miner);
	error.succeeded('a');
	assert.deepEqual(levels(), ['warn', 'warn']);
	error.succeeded('b');
	// The miner that never works must not hide the next outage.
	error.failed('refused', {}, 'a');
	assert.deepEqual(levels().slice(2), ['info', 'warn']);
});
