/** The operator of a healthy provider follows docs/guides, from watching to a take-over and back. Nothing may page. */
import { DEADLINE_EPOCHS } from './draw.ts';
import { doPlannedWork } from './maintenance.ts';
import { type Provider, setWindowPost } from './provider.ts';
import type { Result, Trial } from './trial.ts';

/** A new prover is in the roster for this long before it runs, because it downloads its parameters. */
const DOWNLOAD_EPOCHS = 30;
const WORK_MINUTES = 5;

const STEPS: Readonly<Record<string, (provider: Provider) => Promise<void>>> = {
	'add a prover': async (provider) => {
		await provider.runTo(provider.epoch + DOWNLOAD_EPOCHS);
		await provider.world.machine('gpu').start();
		await provider.settle();
	},
	'stand by': (provider) => setMode(provider, 'standby'),
	'take over': async (provider) => {
		await setMode(provider, 'active');
		await restartSoftware(provider, false);
	},
	'reboot a server': async (provider) => {
		await doPlannedWork(provider, 'main', WORK_MINUTES);
		await untilSafe(provider);
	},
	'go back': async (provider) => {
		await restartSoftware(provider, true);
		await setMode(provider, 'standby');
		await provider.settle();
		await setMode(provider, 'shadow');
		await provider.settle(DEADLINE_EPOCHS);
	},
};

export function followGuides(trial: Trial): Promise<Result> {
	return trial.run('as advised', async (provider) => {
		for (const [name, step] of Object.entries(STEPS)) {
			await step(provider);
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

async function restartSoftware(provider: Provider, provesAfterwards: boolean): Promise<void> {
	await doPlannedWork(provider, 'software', WORK_MINUTES, () => {
		for (const program of provider.world.callers) setWindowPost(program, provesAfterwards);
	});
	await untilSafe(provider);
}

/** The guides go on once `status` calls the miner safe. */
async function untilSafe({ world }: Provider): Promise<void> {
	await world.epochs(2);
	await world.until('the miner is safe', async () => (await world.verdicts()).every(({ state }) => state === 'safe'));
}
