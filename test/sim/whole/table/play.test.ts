/** The cells that CI plays. Each lies beside the boundary of a rule. The gate plays the whole table. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectedOf, flawOf } from './judge.ts';
import { playCells } from './play.ts';

const CELLS = [
	// The mesh just lands, it would just miss, and it lands only with a prover that is about to return.
	'attached/nothing-fails/0/cpu-0.17/lotus/just-fits/own-too-slow',
	'attached/prover-slows-a-lot/44/half-speed/lotus/tight/own-fast',
	'attached/prover-restarts/45/lotus/tight/own-fast',
	'attached/prover-restarts/2/lotus/tight/own-too-slow/two-provers',
	// The mesh must leave a batch to software that may send, and must not wait to the end for software that will not.
	'rescued/prover-dies/26/lotus/tight/own-slow',
	'change-over-no-entry/prover-dies/26/lotus/tight/own-slow',
	'standby/store-is-denied/0/few-sectors/lotus/easy/own-late',
	'standby/store-returns-late/-2/few-sectors/lotus/easy/own-late',
	'taken-over-no-evidence/nothing-fails/0/cpu-0.17/lotus/easy/bad-sector',
	// A full node limits one optional method, or a fifth of all calls.
	'taken-over/full-node-limits-one/-3/ChainGetMessagesInTipset/lotus/easy',
	'taken-over/full-node-limits-all/-3/random-429/lotus/easy',
	// This one must lose, which shows that a loss is counted.
	'taken-over/submitter-dies/20/sole-submitter/lotus/easy',
];

test('the cells beside each boundary lose exactly what the lists say', async () => {
	const wrong: string[] = [];
	await playCells(CELLS, { jobs: 1 }, (name, result) => {
		const { lost, summary, error } = result;
		const flaw = error ?? flawOf(name, result);
		if (flaw || lost !== expectedOf(name).sectors) wrong.push(`${name}: ${flaw ?? 'lost'} (${lost} of ${summary})`);
	});
	assert.deepEqual(wrong, []);
});
