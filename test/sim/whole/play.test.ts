/** Small fixed plans, which the oracle judges like seeds. The mutants of monitoring name them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LONG, SWEPT, sweep } from '../../support/sweep.ts';
import { LATER } from './old-trouble.ts';
import { isFailure } from './oracle.ts';
import { CHALLENGE, CLOSE, DUE, OLD_EPOCHS, type Plan, START_EPOCHS, VERDICT_EPOCHS } from './plan.ts';
import { play } from './play.ts';
import { provider } from './steps/old-trouble.ts';

const EPOCH = CHALLENGE - 1 - VERDICT_EPOCHS;

async function assertPasses(
	kind: string,
	place: string,
	options: Parameters<typeof provider>[0],
	old?: Plan['old'],
): Promise<void> {
	const layout = provider({ due: [DUE, LATER], per: 4, startEpoch: (old?.epoch ?? EPOCH) - START_EPOCHS, ...options });
	await assertNoFailure({ seed: 1, layout, old, faults: [{ kind, place, epoch: EPOCH }], repair: 'after the proofs' });
}

async function assertNoFailure(plan: Plan): Promise<void> {
	const { findings } = await play(plan);
	const failures = findings.filter(isFailure).map(({ rule, detail }) => `${rule}: ${detail}`);
	assert.equal(failures.length, 0, failures.join('\n'));
}

test('a miner that will lose power is at risk', () => assertPasses('sender-empty', 'f01000', {}));

test('a new fault pages while an old page is open', () =>
	assertPasses('spool-full', 'prover-1', {}, { kind: 'lost-sector', place: 'f01000', epoch: EPOCH - OLD_EPOCHS }));

test('a covered fault sends its warning', () => assertPasses('prover-killed', 'prover-2', { provers: 2 }));

test('a dead Curio is not resolved when the next deadline opens', LONG, () =>
	assertPasses('caller-killed', 'f01000', { caller: 'curio', due: [DUE, DUE + 1] }),
);

test('in watch mode, the page of a skip says how to end its alarm after the repair', () =>
	assertPasses('caller-skips-sectors', 'f01000 caller', { caller: 'curio' }));

test('a page that names the new store of moved sectors announces their loss', LONG, () =>
	assertPasses('lotus-sectors-moved', 'f01000 /mnt/d2 /mnt/d0 caller', { caller: 'lotus' }),
);

for (const caller of sweep(1, ['ext-prover', 'damocles', 'lotus', 'curio'] as const)) {
	test(`${caller} lands only one of two partitions, and the steps of the page save the other`, SWEPT, () => {
		const epoch = CHALLENGE - 1;
		const base = provider({ due: [DUE, LATER], per: 4, startEpoch: epoch - START_EPOCHS, caller, epochMs: 6_000 });
		const layout = { ...base, miners: [{ ...base.miners[0], partitionSectors: 2 }] };
		const faults = [{ kind: 'caller-loses-partition', place: 'f01000 caller', epoch }];
		return assertNoFailure({ seed: 1, layout, faults, repair: 'before the printed time' });
	});
}

for (const [kind, place, caller, leftEpochs] of [
	['proofs-killed', 'prover-1', undefined, 9],
	['proofs-killed', 'prover-1', 'curio', 9],
	['spool-full', 'prover-1', 'curio', 9],
	['mount-stale', '/mnt/d0', undefined, 22],
	['storage-frozen', 'storage-1', 'lotus', 22],
	['full-node-hangs', 'lotus-1', undefined, 12],
] as const) {
	test(
		`${kind} passes ${leftEpochs} epochs before the close, and ${caller ?? 'the mesh'} lands the proof`,
		LONG,
		() => {
			const epoch = CHALLENGE - 1;
			// A slot chooses its engine by a request's time, which assumes the epochs of mainnet.
			const epochMs = caller !== undefined && kind === 'proofs-killed' ? 30_000 : 3_000;
			const layout = provider({ due: [DUE, LATER], per: 4, startEpoch: epoch - START_EPOCHS, caller, epochMs });
			const faults = [{ kind, place, epoch }];
			return assertNoFailure({ seed: 1, layout, faults, repair: 'by itself', passEpoch: CLOSE - leftEpochs });
		},
	);
}
