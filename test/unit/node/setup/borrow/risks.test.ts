import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PROGRAMS } from '../../../../../src/node/programs/index.ts';
import { risksOfLoan } from '../../../../../src/node/setup/borrow/risks.ts';

const member = (name: string, fullNodes = ['ws://a']) => ({ name, profile: { fullNodes } });
const risks = ({ lender = member('one'), others = [], ...setup }) =>
	risksOfLoan(lender, others, { software: PROGRAMS.lotus, fullNode: 'lotus', ...setup });

test('beside lotus-miner, the only condition is the same full node', () => {
	for (const fullNode of ['lotus', 'venus']) assert.match(risks({ fullNode }).join('\n'), /^.*ws:\/\/a of one\.$/);
});

for (const [what, setup, expected] of [
	['Damocles', { software: PROGRAMS.damocles }, /sophon-messager ignores/],
	['unknown miner software', { software: undefined }, /is unknown.*nonces/],
	['Forest', { fullNode: 'forest' }, /Forest/],
	['a fallback', { lender: member('one', ['ws://a', 'ws://b']) }, /fallback/],
	['a submitter that never reported', { others: [{ name: 'two' }] }, /two is a submitter too/],
	['a second submitter', { others: [member('two')] }, /two is a submitter too/],
] as const) {
	test(`a loan warns of ${what}`, () => assert.match(risks(setup).join('\n'), expected));
}
