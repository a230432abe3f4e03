import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pathAlarms } from '../../../../../src/node/proving/storage/path-alarms.ts';
import { holdingsOf, MINER } from '../../../../support/local-miners.ts';

test('a store that has moved with every sector is to be removed, and one that has left a sector behind is to be restored', () => {
	const adviceWith = (sectors: number[]) => {
		const holdings = holdingsOf([
			{ path: '/old', sectors: [1, 2, 70_000], problem: 'not mounted' },
			{ path: '/new', sectors },
		]);
		return pathAlarms('s1', new Map([[MINER, holdings]])).unavailable.get('/old').advice;
	};
	assert.match(adviceWith([1, 2, 70_000]), /has moved, remove the path/);
	assert.doesNotMatch(adviceWith([1, 2, 70_000]), /restore|give-up/);
	assert.match(adviceWith([1, 70_000]), /restore the mount .*give-up/);
});
