import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { PosterError } from '../../../../../src/domain/errors.ts';
import { sampleJob, supervised } from '../../../../support/supervised.ts';

const MINUTE_MS = 60_000;

function endlessSlot(name: string) {
	return {
		name,
		async prove(_job, _onPhase, signal: AbortSignal) {
			await once(signal, 'abort');
			throw new PosterError('prover-cancelled', 'cancelled');
		},
	};
}

for (const isOtherOverdue of [true, false]) {
	test(`a hang in one CPU slot ${isOtherOverdue ? 'keeps the alarm of an overdue' : 'clears the alarm of an idle'} one`, async () => {
		const { supervisors, clock } = await supervised(['cpu-0', 'cpu-1'].map(endlessSlot), {
			config: { prover: { slots: [{ kind: 'cpu' }, { kind: 'cpu' }] } },
			proofTimes: { planningMs: () => MINUTE_MS, isOwn: () => true },
		});
		const [first, other] = supervisors.window;
		// Without a usual time, a proof never counts as hung.
		const order = (usualMs: number | null) => ({
			job: { ...sampleJob(10), spareMs: Infinity },
			purpose: { kind: 'partition', isRequest: false, attempts: 0, usualMs, fitMs: 2 * MINUTE_MS } as const,
			signal: new AbortController().signal,
		});
		if (isOtherOverdue) void other.prove(order(null));
		const hung = first.prove(order(5 * MINUTE_MS));
		clock.advance(4 * MINUTE_MS);
		assert.equal(other.alarm.title, 'A proof is overdue');

		clock.advance(7 * MINUTE_MS);
		await assert.rejects(hung, { code: 'prover-hung' });
		assert.equal(other.alarm !== undefined, isOtherOverdue);
	});
}
