import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkCards } from '../../../../../src/node/proving/prover/card-check.ts';
import { FakeProverSlot } from '../../../../support/fakes/fake-prover.ts';
import { supervised } from '../../../../support/supervised.ts';

test('each set of kernels proves one full partition, no other slot proves, and a wrong result fails only its set', async (t) => {
	for (const [damage, error] of [
		[{}, null],
		[{ proof: new Uint8Array(192) }, 'the proof does not verify'],
		[{ alarm: 'a wrong sum' }, 'a wrong sum'],
	]) {
		const proofs = [];
		const slots = ['gpu-0', 'cpu-1', 'reserve-2'].map((name) => ({
			name,
			gpu: { kernels: ['bellperson', 'sppark'] },
			async prove(job, ...rest) {
				proofs.push(`${name} ${job.kernels}`);
				return { ...(await new FakeProverSlot(name).prove(job, ...rest)), ...(job.kernels === 'bellperson' && damage) };
			},
		}));
		const config = {
			proofs: {},
			prover: { slots: [{ kind: 'gpu' }, { kind: 'cpu' }, { kind: 'cpu', reserve: true }] },
		};
		const node = await supervised(slots, { config, proofTypes: [13] });
		const sample = t.mock.method(node.workers, 'sample');
		const checks = await checkCards(node.clock, { ...node, onStart: () => undefined, signal: t.signal });
		assert.deepEqual(proofs, ['gpu-0 bellperson', 'gpu-0 sppark']);
		assert.deepEqual(
			checks.map((check) => check.error),
			[error, null],
		);
		assert.equal(sample.mock.calls[0].arguments[2], 2349);
	}
});
