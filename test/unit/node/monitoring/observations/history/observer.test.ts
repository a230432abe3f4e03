import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CoreReader } from '../../../../../../src/core/reader.ts';
import { longEpochMs } from '../../../../../../src/core/runtime/index.ts';
import { Bitfield } from '../../../../../../src/domain/bitfield.ts';
import { limits } from '../../../../../../src/domain/limits.ts';
import { History } from '../../../../../../src/node/monitoring/observations/history/history.ts';
import { OutcomeObserver } from '../../../../../../src/node/monitoring/observations/history/observer.ts';
import { MemoryStore } from '../../../../../support/fakes/memory-store.ts';
import { ManualClock } from '../../../../../support/manual-clock.ts';
import { NOW, SubmitBench, secondsOf, workOf } from '../../../../../support/submit-bench.ts';

function observed() {
	const bench = new SubmitBench();
	const clock = new ManualClock();
	const history = new History(new MemoryStore(), clock);
	const observer = new OutcomeObserver(new CoreReader(bench.state, () => clock.now()), clock, history);
	const rowsAt = (epoch: number, posted: number[] = []) => {
		bench.see(epoch, { posted });
		clock.advance(bench.state.now - clock.now());
		observer.watchChain();
		observer.record();
		return history.report().rows;
	};
	return { bench, observer, rowsAt };
}

test('a partition whose proof is removed by a reorg is recorded as missed', () => {
	const { bench, rowsAt } = observed();
	assert.deepEqual([rowsAt(NOW, [0]), rowsAt(NOW + 2, [0]), rowsAt(NOW + 3)], [[], [], []]);
	const missed = { outcome: 'missed', prover: null };
	const judged = workOf(0).close + limits.confirmationEpochs + 1;
	assert.deepEqual(rowsAt(judged), [], 'the chain has not shown the miss yet');
	bench.give({ type: 'looked-back', key: workOf(0).key, posted: Bitfield.empty });
	assert.partialDeepStrictEqual(rowsAt(judged), [missed, missed]);
});

test("the miner software's proof is recorded with its epoch, and with how much earlier ours was ready", () => {
	const { bench, observer, rowsAt } = observed();
	bench.prove(0);
	assert.partialDeepStrictEqual(rowsAt(NOW), [{ outcome: 'proven', prover: 'p' }]);
	observer.onEvent({ wallMs: 0, type: 'result-stored', facts: { work: workOf(0).id, peer: bench.id('p') } });
	secondsOf(bench, 90);
	rowsAt(NOW + 2);
	rowsAt(NOW + 3, [0]);
	const leadMs = 90_000 - longEpochMs(bench.state.clock);
	assert.partialDeepStrictEqual(rowsAt(NOW + 20, [0]), [
		{ outcome: 'posted', signer: null, leadMs, includedAt: NOW + 2 },
	]);
});

test('a proof that this node did not see appear gets no margin from the time at which it was noticed', () => {
	const { rowsAt } = observed();
	rowsAt(NOW);
	rowsAt(NOW + 2, [0]);
	assert.partialDeepStrictEqual(rowsAt(NOW + 20, [0]), [{ outcome: 'posted', includedAt: null, marginEpochs: null }]);
});
