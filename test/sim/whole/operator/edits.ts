/** The operator keeps each edit that is neither refused nor warned of, and trusts a plan that fits. */
import assert from 'node:assert/strict';
import { DEADLINE_EPOCHS } from './draw.ts';
import { Outage } from './outage.ts';
import type { Result, Trial } from './trial.ts';

/** The mesh has noticed a dead program by then. */
const NOTICE_EPOCHS = 20;

/** An edit that warns or is refused is left out, and the others are made again in a fresh world. */
export async function keepSilentEdits(trial: Trial, edits = trial.case.edits): Promise<Result> {
	if (edits.length === 0) return { outcome: 'untested', detail: 'every edit warns' };
	const { part, begin } = trial.case;
	const { warned, isLost } = await trial.run(edits.join('; '), async (provider) => {
		if (part !== undefined) {
			Outage.begin(provider, part);
			await provider.runTo(provider.epoch + NOTICE_EPOCHS);
		}
		for (const line of edits) {
			const { code, stdout, stderr } = await provider.world.machine('main').cli(...line.split(' '));
			provider.note(`main$ poster-node ${line}\n${stdout}${stderr}`);
			if (/^Warning|add --force/m.test(stdout + stderr)) return { warned: line };
			assert.equal(code, 0, stderr);
			// The guide leaves it to the operator to stop a removed node.
			const removed = /^roster remove (\S+)/.exec(line)?.[1];
			if (removed !== undefined) provider.world.machine(removed).kill();
			await provider.runTo(provider.epoch + 1);
		}
		await provider.settle(DEADLINE_EPOCHS);
		trial.judgePages(provider, part === undefined ? undefined : { from: begin, until: Infinity });
		return { isLost: provider.faultySectors > 0 };
	});
	if (warned !== undefined) return keepSilentEdits(trial, edits.toSpliced(edits.indexOf(warned), 1));
	return { outcome: isLost ? 'lost' : 'held', detail: `no warning for ${edits.join('; ')}` };
}

export function trustPlan(trial: Trial): Promise<Result> {
	return trial.run('as advised', async (provider) => {
		const { stdout } = await provider.world.machine('main').cli('plan', '--json');
		const { fits, tightest } = JSON.parse(stdout);
		provider.note(`the tightest deadline: ${JSON.stringify(tightest)}`);
		if (fits === false) return { outcome: 'untested', detail: 'the plan does not fit' };
		// Too little capacity may only cost the second deadline of a miner.
		await provider.settle(2 * DEADLINE_EPOCHS);
		trial.judgePages(provider);
		return { outcome: provider.faultySectors > 0 ? 'lost' : 'held', detail: 'the plan fits' };
	});
}
