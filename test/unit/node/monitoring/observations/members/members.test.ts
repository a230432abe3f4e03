import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemberDirectory } from '../../../../../../src/node/monitoring/observations/members/members.ts';

const IDS = ['c', 'a', 'b'];
const KEYS = Array.from({ length: 30 }, (_, index) => `precheck/${1000 + index}`);

test('duties are spread over the members, in an order on which all of them agree', () => {
	const mesh = new MemberDirectory({});
	assert.deepEqual(new Set(KEYS.map((key) => mesh.inTurn(key, IDS)[0])), new Set(IDS));
	for (const key of KEYS) assert.deepEqual(mesh.inTurn(key, IDS), mesh.inTurn(key, IDS.toReversed()));
});
