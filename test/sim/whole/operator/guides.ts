/**
 * The operator of a healthy provider follows docs/guides, from watching to a take-over and back. Nothing may page.
 *
 * In each direction, both the mesh and the miner software send for a while. The operator then restarts that software,
 * and reboots a server that it reads.
 */
import { readFileSync } from 'node:fs';
import { json } from '../steps/operator-steps.ts';
import { type Case, DEADLINE_EPOCHS, FIRST_CHALLENGE, START_EPOCHS } from './draw.ts';
import { doPlannedWork } from './maintenance.ts';
import { type Provider, setWindowPost } from './provider.ts';
import type { Result, Trial } from './trial.ts';

/** A new prover is in the roster for this long before it runs, because it downloads its parameters. */
const DOWNLOAD_EPOCHS = 30;
const WORK_MINUTES = 3;
const GUIDE = readFileSync(new URL('../../../../docs/guides/take-over.md', import.meta.url), 'utf8');

const STEPS: Readonly<Record<string, (provider: Provider, one: Case) => Promise<void>>> = {
	'add a prover': async (provider) => {
		await provider.runTo(provider.epoch + DOWNLOAD_EPOCHS);
		await provider.world.machine('gpu').start();
		await provider.settle();
	},
	'stand by': (provider, { sendsFirst }) => setMode(provider, `standby --before-close ${sendsFirst ? 59 : 20}`),
	'take over': async (provider) => {
		await setMode(provider, 'active');
		await workOn(provider, 'store');
		await workOn(provider, 'software', false);
	},
	'reboot a server': (provider) => workOn(provider, 'main'),
	'go back': async (provider) => {
		await workOn(provider, 'software', true);
		await workOn(provider, 'store');
		await setMode(provider, /mode f01000 (standby[^`]*)/.exec(GUIDE)[1]);
		const countPosted = async () => (await json(provider.world.machine('main'), 'history')).totals.posted;
		const before = await countPosted();
		await provider.world.until('a `posted` row', async () => (await countPosted()) > before, 3 * DEADLINE_EPOCHS);
		await setMode(provider, 'shadow');
		await provider.settle(DEADLINE_EPOCHS);
	},
};

export function followGuides(trial: Trial): Promise<Result> {
	return trial.run('as advised', async (provider) => {
		for (const [name, step] of Object.entries(STEPS)) {
			await step(provider, trial.case);
			if (provider.faultySectors > 0) return { outcome: 'lost', detail: `in the step "${name}"` };
		}
		trial.judgePages(provider);
		return { outcome: 'held', detail: 'no step lost a sector' };
	});
}

async function setMode(provider: Provider, mode: string): Promise<void> {
	await provider.type(`mode all ${mode}`);
	await untilSafe(provider);
}

/** Asks at the worst moment, just before the miner software reads the sectors. `proves` is its new setting. */
async function workOn(provider: Provider, part: string, proves?: boolean): Promise<void> {
	const { layout, callers } = provider.world;
	const firstMoment = FIRST_CHALLENGE + START_EPOCHS[layout.caller] - 3;
	await provider.runTo(firstMoment + Math.ceil((provider.epoch - firstMoment) / DEADLINE_EPOCHS) * DEADLINE_EPOCHS);
	if (provider.faultySectors > 0) return;
	await doPlannedWork(provider, part, WORK_MINUTES, () => {
		if (proves !== undefined) for (const program of callers) setWindowPost(program, proves);
	});
	await untilSafe(provider);
}

/** The guides go on once `status` calls the miner safe. */
async function untilSafe(provider: Provider): Promise<void> {
	const { world } = provider;
	const isSafe = async () => (await world.verdicts()).every(({ state }) => state === 'safe');
	await world.epochs(2);
	await world.until('the miner is safe', async () => provider.faultySectors > 0 || (await isSafe()));
}
