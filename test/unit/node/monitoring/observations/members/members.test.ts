import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemberDirectory } from '../../../../../../src/node/monitoring/observations/members/members.ts';

const IDS = ['c', 'a', 'b'];
const KEYS = Array.from({ length: 30 }, (_, index) => `precheck/${1000 + index}`);
const meshOf = (...versions) =>
	new MemberDirectory({ values: { list: () => versions.map((version) => ({ value: { version } })) } });

test('duties are spread over the members, in an order on which all of them agree', () => {
	const mesh = meshOf('0.3.0', '0.10.0');
	assert.deepEqual(new Set(KEYS.map((key) => mesh.inTurn(key, IDS)[0])), new Set(IDS));
	for (const key of KEYS) assert.deepEqual(mesh.inTurn(key, IDS), mesh.inTurn(key, IDS.toReversed()));
});

test('while a member runs release 0.2, every node orders duties by peer id as that release does', () => {
	for (const key of KEYS) assert.deepEqual(meshOf('0.3.0', '0.1.0').inTurn(key, IDS), ['a', 'b', 'c']);
});
