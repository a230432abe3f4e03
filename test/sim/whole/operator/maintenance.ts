/** The operator takes a machine, the miner software or its full node down for as long as `maintenance` allows. */
import assert from 'node:assert/strict';
import { json } from '../steps/operator-steps.ts';
import { DEADLINE_EPOCHS, EPOCH_MS } from './draw.ts';
import { isProgram, Outage } from './outage.ts';
import type { Provider } from './provider.ts';
import type { Result, Trial } from './trial.ts';

const MINUTE_EPOCHS = 60_000 / EPOCH_MS;
/** The operator waits for a window of this length. */
const WANTED_MINUTES = 5;
/** If a window has no end, the operator asks for more time than the run takes. */
const ENDLESS_MINUTES = 180;
/** Planned work takes this share of the time that the operator has asked for. */
const WORK_SHARE = 0.8;
/** The deadlines repeat every 60 epochs, so a window that exists begins within this time. */
const PATIENCE_EPOCHS = 90;

function question({ world }: Provider, part: string, minutes: number): string {
	const subject = [isProgram(part) ? `--${part}` : part];
	// Only the miner software's full node stops. Without its address, the answer would be for the fallback too.
	if (part === 'full-node' && world.machine('main').layout.fullNodes.length > 1)
		subject.push(new URL(world.chain.fullNodes.at(-1).url).host.replace('main.invalid', '127.0.0.1'));
	return `maintenance ${subject.join(' ')} --minutes ${minutes}`;
}

/** Asks again at the start that each answer names. Returns the window's last epoch, or undefined if there is none. */
async function awaitWindow(provider: Provider, part: string, minutes: number): Promise<number | undefined> {
	const line = question(provider, part, minutes);
	const last = provider.epoch + PATIENCE_EPOCHS;
	while (provider.faultySectors === 0) {
		const { interval } = await json(provider.world.machine('main'), line);
		if (interval?.startInMs === 0) return provider.epochAt(interval.endWallMs ?? Infinity);
		// This puts the answer into the story.
		await provider.type(line);
		if (interval === null) break;
		const start = provider.epoch + Math.ceil(interval.startInMs / EPOCH_MS);
		if (start > last) break;
		await provider.runTo(start);
	}
	return undefined;
}

/** Asks for these minutes of a window that has begun, and types the printed mutes. */
async function announce(provider: Provider, part: string, minutes: number): Promise<void> {
	const answer = await provider.type(question(provider, part, minutes));
	for (const [, mute] of answer.matchAll(/^ +poster-node (alerts mute .+)$/gm)) await provider.type(mute);
}

/** A member's node is drained first, as the answer says. */
async function stop(provider: Provider, part: string, until: number): Promise<Outage> {
	if (!isProgram(part)) {
		const machine = provider.world.machine(part);
		await provider.type('stop --drain', part);
		await provider.world.time.run((until - provider.epoch) * EPOCH_MS, () => !machine.isRunning);
	}
	return Outage.begin(provider, part);
}

/** Follows "Take a machine down" in docs/guides/operations.md. `whileOff` is the work for which the part is stopped. */
export async function doPlannedWork(
	provider: Provider,
	part: string,
	minutes: number,
	whileOff?: () => void,
): Promise<void> {
	assert.ok(await awaitWindow(provider, part, minutes), `${part} gets no window of ${minutes} minutes`);
	await announce(provider, part, minutes);
	const until = provider.epoch + Math.floor(WORK_SHARE * minutes * MINUTE_EPOCHS);
	const outage = await stop(provider, part, until);
	whileOff?.();
	await outage.endAt(until);
	await provider.runTo(provider.epoch + MINUTE_EPOCHS);
	if (!isProgram(part)) await provider.type(`alerts unmute ${part}`);
}

/** Asks for all the whole minutes of a window that has begun, and uses them. */
async function useUp(provider: Provider, part: string, until: number): Promise<void> {
	const from = provider.epoch;
	if (until === Infinity) {
		await announce(provider, part, ENDLESS_MINUTES);
		await stop(provider, part, from + PATIENCE_EPOCHS);
		return provider.settle(DEADLINE_EPOCHS);
	}
	const minutes = Math.floor((until - from) / MINUTE_EPOCHS);
	const end = from + minutes * MINUTE_EPOCHS;
	await announce(provider, part, minutes);
	const outage = await stop(provider, part, end);
	await outage.endAt(end);
	await provider.settle();
}

export function useWindow(trial: Trial): Promise<Result> {
	const { part } = trial.case;
	return trial.run('as advised', async (provider) => {
		const until = await awaitWindow(provider, part, WANTED_MINUTES);
		const from = provider.epoch;
		if (until !== undefined) await useUp(provider, part, until);
		trial.judgePages(provider);
		const isLost = provider.faultySectors > 0;
		if (until === undefined) return { outcome: isLost ? 'lost' : 'untested', detail: 'it names no window' };
		const detail = `${part} may be down from ${from} to ${until}`;
		return { outcome: isLost ? 'lost' : 'held', detail, allowed: { from, until } };
	});
}
