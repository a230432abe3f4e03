/** Plays a standby plan: the faults come and go, and the first deadline after them shows whether all is well again. */

import { endDoubt } from '../end-doubt.ts';
import type { Repair } from '../faults/fault.ts';
import { FAULTS } from '../faults/index.ts';
import { recordLosses } from '../lost-power.ts';
import type { Finding } from '../oracle.ts';
import type { Plan } from '../plan.ts';
import type { World } from '../world.ts';
import { judgeStandby } from './oracle.ts';
import { type Round, recordRounds } from './rounds.ts';

/** After the last repair, the program's parts and the mesh's probes get this long. */
const CALM_EPOCHS = 6;
/** After the last proof, the messages get this long to resolve. */
const RESOLVE_EPOCHS = 30;

/** The summary counts the lost sectors, because a loss that breaks no promise is no finding. */
export async function playStandby(world: World, plan: Plan): Promise<{ findings: Finding[]; summary: string }> {
	const { chain, layout, notifications } = world;
	if (plan.beforeCloseEpochs)
		for (const { id } of layout.miners) await world.setMode(id, 'standby', plan.beforeCloseEpochs);
	const losses = recordLosses(world);
	const rounds = recordRounds(world);
	await playFaults(world, plan);
	// The page says to end the alarm after the repair, and does not say to wait. A skip that lands later raises it again.
	await endDoubt(world);
	await world.epochs(CALM_EPOCHS);
	await finishRounds(world, rounds);
	await endDoubt(world);
	const calmEpoch = chain.height;
	const lastRounds = layout.miners.map(({ id }) =>
		rounds.find(({ miner, challenge }) => miner === `f0${id}` && challenge >= calmEpoch),
	);
	for (const [index, { deadline, open, close }] of lastRounds.entries()) {
		await world.runTo(open);
		await world.find(() => chain.hasLanded(layout.miners[index].id, deadline), close + 1 - chain.height);
	}
	await world.epochs(1);
	const judge = async (): Promise<Finding[]> => {
		const openCodes = (await world.running[0].get('/alerts')).incidents.map(({ code }) => code);
		return judgeStandby(plan, { rounds, losses, notifications, calmEpoch, endEpoch: chain.height, openCodes });
	};
	await world.find(async () => (await judge()).every(({ rule }) => rule !== 'unresolved'), RESOLVE_EPOCHS);
	return { findings: await judge(), summary: `${losses.length} sectors lost` };
}

async function playFaults(world: World, { faults, steps = [] }: Plan): Promise<void> {
	const { startEpoch, epochMs } = world.layout;
	const repairs = new Map<object, Repair>();
	const events = faults.flatMap((fault) => [fault.epoch, fault.endEpoch].map((epoch) => ({ fault, epoch })));
	for (const { fault, step, epoch } of [...events, ...steps].sort((a, b) => a.epoch - b.epoch)) {
		await world.time.run(Math.max(0, (epoch - startEpoch) * epochMs - world.time.now));
		if (step !== undefined) {
			await takeStep(world, step);
			continue;
		}
		world.logOf('fault').warn({ place: fault.place }, repairs.has(fault) ? 'repair' : fault.kind);
		const [way, target] = fault.place.split(' ');
		if (repairs.has(fault)) await repairs.get(fault)();
		else repairs.set(fault, await FAULTS[fault.kind].inject(world, way, target));
	}
}

/** A command may wait or refuse, and the operator does not force it. A machine without power gets no step. */
async function takeStep(world: World, step: string): Promise<void> {
	world.logOf('operator').warn({}, step);
	const [main] = world.machines;
	if (step === 'upgrade') for (const machine of world.running) await machine.restart();
	else if (main.isRunning) await main.cli('mode', 'all', step);
}

/** Waits for the proofs that the program may have begun during a fault, and for the messages about them. */
async function finishRounds(world: World, rounds: readonly Round[]): Promise<void> {
	const { chain } = world;
	const repaired = chain.height;
	const begun = rounds.filter(({ challenge, close }) => challenge <= repaired && repaired < close);
	for (const { miner, deadline, open, close } of begun.sort((a, b) => a.open - b.open)) {
		await world.runTo(open);
		await world.find(() => chain.height >= close || chain.hasLanded(Number(miner.slice(2)), deadline), close - open);
	}
	await world.epochs(CALM_EPOCHS);
}
