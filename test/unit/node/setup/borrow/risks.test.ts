import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PROGRAMS } from '../../../../../src/node/programs/index.ts';
import { risksOfLoan } from '../../../../../src/node/setup/borrow/risks.ts';

const member = (name: string, version = '0.8.0', fullNodes = ['ws://a']) => ({ name, profile: { version, fullNodes } });
const risks = ({ lender = member('one'), others = [], ...setup }) =>
	risksOfLoan(lender, others, { software: PROGRAMS.lotus, fullNode: 'lotus', ...setup }, '0.8.1');

test('beside lotus-miner, the only condition is the same full node', () => {
	for (const fullNode of ['lotus', 'venus']) assert.match(risks({ fullNode }).join('\n'), /^.*ws:\/\/a of one\.$/);
});

for (const [what, setup, expected] of [
	['Damocles', { software: PROGRAMS.damocles }, /sophon-messager ignores/],
	['unknown miner software', { software: undefined }, /is unknown.*nonces/],
	['Forest', { fullNode: 'forest' }, /Forest/],
	['a fallback', { lender: member('one', '0.8.0', ['ws://a', 'ws://b']) }, /fallback/],
	['an older chain node', { lender: member('one', '0.7.0') }, /one \(0\.7\.0\).*Upgrade/],
	['an older submitter', { others: [member('two', '0.6.0')] }, /two \(0\.6\.0\).*Upgrade/],
	['a submitter that never reported', { others: [{ name: 'two' }] }, /two \(release unknown\)/],
	['a second submitter', { others: [member('two', '1.0.0')] }, /two is a submitter too/],
] as const) {
	test(`a loan warns of ${what}`, () => assert.match(risks(setup).join('\n'), expected));
}
