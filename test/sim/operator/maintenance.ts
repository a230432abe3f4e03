/** The operator takes a machine, the miner software or its full node down for as long as `maintenance` allows. */
import { json } from '../nodes/operator-steps.ts';
import { DEADLINE_EPOCHS, EPOCH_MS } from './draw.ts';
import type { Provider } from './provider.ts';
import { type Result, SLACK_EPOCHS, type Trial } from './trial.ts';

/** The operator asks for five minutes. */
const WANTED_EPOCHS = 10;
/** The deadlines repeat every 60 epochs, so a window that exists begins within this time. */
const PATIENCE_EPOCHS = 90;

const isProgram = (part: string): boolean => part === 'software' || part === 'full-node';

/**
 * Asks again at the start that each answer names, and types the printed mutes once the window has begun. Returns its last
 * epoch, or undefined if there is no window.
 */
export async function awaitWindow(provider: Provider, part: string): Promise<number | undefined> {
	const line = `maintenance ${isProgram(part) ? `--${part}` : part} --minutes ${(WANTED_EPOCHS * EPOCH_MS) / 60_000}`;
	const last = provider.epoch + PATIENCE_EPOCHS;
	while (provider.faultySectors === 0) {
		const answer = await provider.type(line);
		const { interval } = await json(provider.world.machine('main'), line);
		if (interval === null) break;
		if (interval.startInMs === 0) {
			for (const [, mute] of answer.matchAll(/^ +poster-node (alerts mute .+)$/gm)) await provider.type(mute);
			return provider.epochAt(interval.endWallMs ?? Infinity);
		}
		const start = provider.epoch + Math.ceil(interval.startInMs / EPOCH_MS);
		if (start > last) break;
		await provider.runTo(start);
	}
	return undefined;
}

/** A member's node is drained first, as the answer says. The returned function starts the part again. */
async function stop(provider: Provider, part: string, until: number): Promise<() => Promise<void>> {
	if (!isProgram(part)) {
		const machine = provider.world.machine(part);
		await provider.type('stop --drain', part);
		await provider.world.time.run((until - provider.epoch) * EPOCH_MS, () => !machine.isRunning);
	}
	return provider.switchOff(part);
}

/** `whileOff` is the work for which the part was stopped. */
export async function takeDown(
	provider: Provider,
	part: string,
	until: number,
	whileOff?: () => unknown,
): Promise<void> {
	const switchOn = await stop(provider, part, until);
	await whileOff?.();
	await provider.runTo(until);
	await switchOn();
}

export async function useWindow(trial: Trial, begin = trial.case.begin): Promise<Result> {
	const { part, areTimesKnown } = trial.case;
	const used = await trial.run('as advised', async (provider) => {
		await provider.runTo(begin);
		const until = await awaitWindow(provider, part);
		if (until === undefined) return undefined;
		const { epoch: from, lastLanding, unlanded } = provider;
		if (until === Infinity) await stop(provider, part, from + PATIENCE_EPOCHS);
		else await takeDown(provider, part, until);
		await provider.settle(until === Infinity ? DEADLINE_EPOCHS : undefined);
		const landedWhileOff = unlanded.map((name) => provider.landings.get(name)).findLast((epoch) => epoch < until);
		return { from, until, lastLanding, landedWhileOff, isLost: provider.faultySectors > 0 };
	});
	if (used === undefined) return checkRefusal(trial);
	const { from, until, lastLanding, landedWhileOff, isLost } = used;
	const isEndless = until === Infinity;
	const detail = `it may be down from ${from} ${isEndless ? 'on' : `to ${until}`}`;
	if (isLost) return { outcome: 'lost', detail };
	if (isEndless || !areTimesKnown) return { outcome: 'held', detail };
	// A proof that was under way could have failed, and the window had to leave time to repeat it. The next one need not.
	if (landedWhileOff !== undefined)
		return begin === trial.case.begin ? useWindow(trial, landedWhileOff + 1) : { outcome: 'held', detail };
	const end = await trial.overrun((epochs, proofsFail) => loses(trial, from, until + epochs, proofsFail));
	// Until a proof has landed, it can fail and need the part again. So only the wait after a landing is needless.
	const waited = from - Math.max(begin, lastLanding);
	const start = await trial.exceed((epochs) => loses(trial, from - epochs, until), waited);
	const gaps = { windowEnd: end.gap, windowStart: from > begin ? start.gap : undefined };
	if (!end.isTimid && !start.isTimid) return { outcome: 'held', detail, gaps };
	return { outcome: 'timid', detail: `${detail}, but could ${end.isTimid ? 'return later' : 'stop sooner'}`, gaps };
}

/**
 * A refusal is timid if the part can be off for the wanted time and the slack after some miner's proofs have landed. A
 * draining node still serves sectors and finishes proofs, so that time counts from the end of the drain.
 */
async function checkRefusal(trial: Trial): Promise<Result> {
	const { part, layout, areTimesKnown } = trial.case;
	if (!areTimesKnown) return { outcome: 'untested', detail: 'it names no window' };
	for (let landings = 1; landings <= layout.miners.length; landings++) {
		const isLost = await trial.loses(`after landing ${landings}`, async (provider) => {
			for (let seen = 0; seen < landings; seen++) {
				const { epoch } = provider;
				await provider.runTo(epoch + PATIENCE_EPOCHS, () => provider.lastLanding > epoch);
			}
			const switchOn = await stop(provider, part, provider.epoch + PATIENCE_EPOCHS);
			await provider.runTo(provider.epoch + WANTED_EPOCHS + SLACK_EPOCHS + 1);
			await switchOn();
		});
		if (!isLost) return { outcome: 'timid', detail: 'it names no window, but one exists' };
	}
	return { outcome: 'held', detail: 'it names no window, and none was found' };
}

function loses(trial: Trial, from: number, until: number, proofsFail = false): Promise<boolean> {
	const steps = async (provider: Provider): Promise<void> => {
		await provider.runTo(from);
		await takeDown(provider, trial.case.part, until, proofsFail ? () => provider.failRunningProofs() : undefined);
	};
	return trial.loses(`down from ${from} to ${until}`, steps);
}
