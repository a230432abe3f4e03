/** Small fixed plans, which the oracle judges like seeds. The mutants of monitoring name them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { provider } from '../nodes/old-trouble.ts';
import { LATER } from './old-trouble.ts';
import { isFailure } from './oracle.ts';
import { CHALLENGE, DUE, OLD_EPOCHS, type Plan, START_EPOCHS, VERDICT_EPOCHS } from './plan.ts';
import { play } from './play.ts';

const EPOCH = CHALLENGE - 1 - VERDICT_EPOCHS;

async function assertPasses(
	kind: string,
	place: string,
	options: Parameters<typeof provider>[0],
	old?: Plan['old'],
): Promise<void> {
	const layout = provider({ due: [DUE, LATER], per: 4, startEpoch: (old?.epoch ?? EPOCH) - START_EPOCHS, ...options });
	const { findings } = await play({
		seed: 1,
		layout,
		old,
		faults: [{ kind, place, epoch: EPOCH }],
		repair: 'after the proofs',
	});
	const failures = findings.filter(isFailure).map(({ rule, detail }) => `${rule}: ${detail}`);
	assert.equal(failures.length, 0, failures.join('\n'));
}

test('a miner that will lose power is at risk', () => assertPasses('sender-empty', 'f01000', {}));

test('a new fault pages while an old page is open', () =>
	assertPasses('spool-full', 'prover-1', {}, { kind: 'lost-sector', place: 'f01000', epoch: EPOCH - OLD_EPOCHS }));

test('a covered fault sends its warning', () => assertPasses('prover-killed', 'prover-2', { provers: 2 }));

test('a dead Curio is not resolved when the next deadline opens', () =>
	assertPasses('caller-killed', 'f01000', { caller: 'curio', due: [DUE, DUE + 1] }));
