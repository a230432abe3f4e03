/** The rules that count skipped sectors, on both sides of their thresholds. A 2 KiB partition reaches only one side. */
import { test } from 'node:test';
import { limits } from '../../src/domain/limits.ts';
import { Story } from './story.ts';

const FULL = limits.manifestSectors;
/** The first deadline of a story closes at epoch 85. */
const LOST_DISK = 85 - limits.skipHoldEpochs;
const ARRIVING = 85 - limits.arrivingEpochs;

/** `count` sector numbers from `first` on. */
const numbers = (count: number, first = 0): string => Array.from({ length: count }, (_, i) => first + i).join(' ');

function tell(sectors: number, ...lines: readonly string[]): void {
	const story = new Story();
	story.tell(['mesh alpha=chain+submitter store=storage/all p1=prover', `sectors ${sectors}`, ...lines].join('\n'));
	story.end();
}

for (const [sectors, skips, isMany] of [
	[FULL, 10, false],
	[FULL, 11, true],
	[500, 5, false],
	[499, 5, true],
] as const) {
	test(`${skips} damaged sectors of ${sectors} are ${isMany ? 'many, so the proof is held' : 'skipped at once'}`, () => {
		const held = [`held alpha ${isMany ? LOST_DISK : 'no'}`, `alarms alpha many-skips ${Number(isMany)}`];
		const sent = ['until 34', `posted ${Number(!isMany)}`, 'until 80', 'posted 1', `skipped ${skips}`];
		tell(sectors, `corrupt ${numbers(skips)}`, 'await result-stored by=alpha', ...held, ...sent);
	});

	test(`${skips} arriving sectors of ${sectors} get the ${isMany ? 'wait of a lost disk' : 'short wait'}`, () => {
		const held = `held alpha ${isMany ? LOST_DISK : ARRIVING}`;
		tell(sectors, `copying ${numbers(skips)}`, 'await result-stored by=alpha', held);
	});
}

test('a full partition is proven for its last readable sector, and not without one', () => {
	const last = ['until 80', 'never alarm reason=nothing-left-to-prove', 'posted 1', `skipped ${FULL - 1}`];
	tell(FULL, `lose ${numbers(FULL - 1)}`, ...last);
	tell(FULL, `lose ${numbers(FULL)}`, 'await alarm reason=nothing-left-to-prove', 'until 80', 'never prove');
});

test('one objection brings back all 2,000 sectors of a disk', () => {
	const back = [`restore ${numbers(2000)}`, 'await result-stored by=alpha reason=better', 'until 50'];
	tell(FULL, `lose ${numbers(2000)}`, 'until 30', ...back, 'count prove 2', 'posted 1', 'skipped 0');
});

test('a disk that is restored in ten steps loses no sector', () => {
	const step = (i: number): string[] => [`restore ${numbers(20, 20 * i)}`, 'await result-stored by=alpha within=30'];
	const steps = Array.from({ length: 10 }, (_, i) => step(i)).flat();
	tell(FULL, `lose ${numbers(200)}`, 'await result-stored by=alpha', ...steps, 'until 80', 'posted 1', 'skipped 0');
});
