/** The cells that CI plays. Each lies beside the boundary of a rule. The gate plays the whole table. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectedOf } from './judge.ts';
import { playCells } from './play.ts';

const CELLS = [
	// The mesh just lands, it would just miss, and it lands only with a prover that is about to return.
	'attached/prover-slows-a-little/-3/lotus/tight/own-fast',
	'attached/prover-restarts/45/lotus/tight/own-fast',
	'attached/prover-restarts/-1/lotus/tight/own-too-slow/two-provers',
	// The mesh must leave a batch to software that may send, and must not wait to the end for software that will not.
	'rescued/prover-dies/26/lotus/tight/own-slow',
	'change-over-no-entry/prover-dies/26/lotus/tight/own-slow',
	'standby/store-is-denied/0/few-sectors/lotus/easy/own-fast',
	'taken-over-no-evidence/full-node-refuses-all/76/restart/lotus/easy/bad-sector',
	// A full node limits one optional method, or a fifth of all calls.
	'taken-over/full-node-limits-one/-3/ChainGetMessagesInTipset/lotus/easy',
	'taken-over/full-node-limits-all/-3/random-429/lotus/easy',
	// This one must lose, which shows that the failure strikes and that a loss is counted.
	'taken-over/submitter-dies/20/sole-submitter/lotus/easy',
];

test('the cells beside each boundary lose exactly what the lists say', async () => {
	const wrong: string[] = [];
	await playCells(CELLS, { jobs: 1 }, (name, { lost, summary, error }) => {
		if (lost !== expectedOf(name).sectors) wrong.push(`${name}: ${error ?? `lost ${lost} of ${summary}`}`);
	});
	assert.deepEqual(wrong, []);
});
