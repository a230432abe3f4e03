/** Compliance tests for the ProverSlot port. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PROOF_BYTES } from '../../src/domain/proofs/proof.ts';
import type { ProofJob, ProofPhase, ProverSlot } from '../../src/ports/prover.ts';
import type { Verifier } from '../../src/ports/verifier.ts';

export interface ProverSubject {
	readonly slot: ProverSlot;
	/** Verifies the slot's proofs. */
	readonly verifier: Verifier;
	readonly job: ProofJob;
}

const ignore = (): void => undefined;
const never = new AbortController().signal;

export function proverCompliance(name: string, open: () => Promise<ProverSubject>): void {
	const rule = (what: string, check: (subject: ProverSubject) => Promise<void>): void => {
		test(`${name}: ${what}`, async (t) => {
			const subject = await open();
			t.after(() => subject.slot.close());
			t.after(() => subject.verifier.close());
			await check(subject);
		});
	};

	rule('produces a valid proof and reports its phases in order', async ({ slot, verifier, job }) => {
		const phases: ProofPhase[] = [];
		const onPhase = (report: ProofPhase): void => {
			if (report.state !== 'progress') phases.push(report);
			else assert.deepEqual([phases.at(-1)?.phase, phases.at(-1)?.state], [report.phase, 'start']);
			const { permille = 0 } = report;
			assert.ok(Number.isInteger(permille) && permille >= 0 && permille <= 1000, `${permille} permille`);
		};
		const made = await slot.prove(job, onPhase, never);
		assert.equal(made.proof.length, PROOF_BYTES);
		assert.deepEqual(await verifier.verifyPost(job.statement, made.proof), { ok: true });
		assert.ok(phases.length > 0 && phases.length % 2 === 0);
		for (let i = 0; i < phases.length; i += 2) {
			assert.deepEqual([phases[i]?.state, phases[i + 1]?.state], ['start', 'end']);
			assert.equal(phases[i]?.phase, phases[i + 1]?.phase);
			assert.ok(Number.isFinite(phases[i + 1]?.ms));
		}
		assert.deepEqual(
			Object.keys(made.phaseMs).sort(),
			phases
				.filter(({ state }) => state === 'end')
				.map(({ phase }) => phase)
				.sort(),
		);
		assert.notEqual(made.device, '');
	});

	rule('cancels a running job and proves the next one', async (subject) => {
		const { slot, verifier, job } = subject;
		const stop = new AbortController();
		const run = slot.prove(job, () => stop.abort(), stop.signal);
		await assert.rejects(run, { code: 'prover-cancelled' });
		const { proof } = await slot.prove(job, ignore, never);
		assert.deepEqual(await verifier.verifyPost(job.statement, proof), { ok: true });
	});

	rule('a job cancelled before it starts never starts', async ({ slot, job }) => {
		await assert.rejects(
			slot.prove(job, () => assert.fail('it started'), AbortSignal.abort()),
			{ code: 'prover-cancelled' },
		);
	});

	rule('it takes one job at a time', async ({ slot, job }) => {
		const first = slot.prove(job, ignore, never);
		await assert.rejects(slot.prove(job, ignore, never), { code: 'prover-unavailable' });
		assert.equal((await first).proof.length, PROOF_BYTES);
	});

	rule('a failed job does not affect the next one', async ({ slot, job }) => {
		const gone = {
			path: `${job.spool.path}.gone`,
			slotOf: (sector: Parameters<typeof job.spool.slotOf>[0]) => job.spool.slotOf(sector),
		};
		await assert.rejects(slot.prove({ ...job, spool: gone }, ignore, never), { code: 'prover-failed' });
		assert.equal((await slot.prove(job, ignore, never)).proof.length, PROOF_BYTES);
	});

	rule('a closed slot is unavailable', async ({ slot, job }) => {
		await slot.close();
		await slot.close();
		await assert.rejects(slot.prove(job, ignore, never), { code: 'prover-unavailable' });
	});
}
