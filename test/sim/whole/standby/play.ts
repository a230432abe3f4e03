/** Plays a standby plan: the faults come and go, and the first deadline after them shows whether all is well again. */

import { chunksOf } from '../../../support/programs/site.ts';
import { endDoubt } from '../end-doubt.ts';
import { ProcessClock } from '../fakes/time.ts';
import type { Repair } from '../faults/fault.ts';
import { FAULTS } from '../faults/index.ts';
import { recordLosses } from '../lost-power.ts';
import type { Finding } from '../oracle.ts';
import type { Plan } from '../plan.ts';
import type { World } from '../world.ts';
import { judgeStandby, type Round } from './oracle.ts';

/** After the last repair, the program's parts and the mesh's probes get this long. */
const CALM_EPOCHS = 6;
/** After the last proof, the messages get this long to resolve. */
const RESOLVE_EPOCHS = 30;

export async function playStandby(world: World, plan: Plan): Promise<Finding[]> {
	const { chain, layout, notifications } = world;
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
	const judge = (): Finding[] => judgeStandby(plan, { rounds, losses, notifications, calmEpoch });
	await world.find(() => judge().every(({ rule }) => rule !== 'unresolved'), RESOLVE_EPOCHS);
	return judge();
}

async function playFaults(world: World, { faults }: Plan): Promise<void> {
	const { startEpoch, epochMs } = world.layout;
	const repairs = new Map<object, Repair>();
	const events = faults.flatMap((fault) => [fault.epoch, fault.endEpoch].map((epoch) => ({ fault, epoch })));
	for (const { fault, epoch } of events.sort((a, b) => a.epoch - b.epoch)) {
		await world.time.run(Math.max(0, (epoch - startEpoch) * epochMs - world.time.now));
		world.logOf('fault').warn({ place: fault.place }, repairs.has(fault) ? 'repair' : fault.kind);
		if (repairs.has(fault)) await repairs.get(fault)();
		else repairs.set(fault, await FAULTS[fault.kind].inject(world, ...fault.place.split(' ')));
	}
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

/** The returned rounds follow the mesh's proofs, and its messages as they reach the chain. */
function recordRounds(world: World): readonly Round[] {
	const { chain, layout, callers } = world;
	const { proven } = world.machines[0].hardware;
	const rehearsed = proven.length;
	const clock = new ProcessClock(world.time);
	return layout.miners.flatMap(({ id, deadlines }) => {
		const rounds = Object.keys(deadlines).map((index) => {
			const { challenge, open, close } = chain.deadline(id, Number(index));
			return {
				miner: `f0${id}`,
				deadline: Number(index),
				challenge,
				open,
				close,
				meshMessages: 0,
				readyEpochs: new Map(),
			};
		});
		let counted = 0;
		clock.every(layout.epochMs / 2, () => {
			const { nonce } = callers[0].daemon.account(chain.senderOf(id));
			const round = rounds.find(({ open, close }) => open <= chain.height && chain.height < close);
			if (round !== undefined) round.meshMessages += nonce - counted;
			counted = nonce;
			const proofs = proven.slice(rehearsed).filter(({ miner }) => miner === id);
			for (const { deadline, challenge, readyEpochs } of rounds) {
				if (chain.height < challenge) continue;
				// Our proof of any partition voids the program's whole batch, and so saves all its sectors.
				const batchSize = layout.caller === 'curio' ? 1 : callers[0].batchSize;
				for (const batch of chunksOf([...deadlines[deadline]], batchSize * chain.miner(id).partitionSectors)) {
					const isProven = proofs.some(({ sectors }) => batch.includes(sectors[0].number));
					if (isProven) for (const sector of batch) readyEpochs.set(sector, readyEpochs.get(sector) ?? chain.height);
				}
			}
		});
		return rounds;
	});
}
