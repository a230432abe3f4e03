/**
 * Makes proof times irregular, and gives the nodes a day of history. Playing that day would take minutes, so its
 * records are written into the stores, in the format of release 0.11.
 *
 * The layout names the slowest ordinary proof. With 12 minutes, proofs take 8 to 12, and one in the history took 24.
 */
import { encodeCbor } from '../../../../src/codec/cbor.ts';
import type { Clock } from '../../../../src/ports/clock.ts';
import type { Write } from '../../../../src/ports/store.ts';
import { Random } from '../../common/random.ts';
import { WINDOW_TYPE } from '../fakes/disk.ts';
import { START_WALL_MS } from '../fakes/time.ts';
import type { DrawProofMs } from '../fakes/worker.ts';
import { type MinerLayout, range } from '../layout.ts';
import type { Machine } from '../machine.ts';
import type { World } from '../world.ts';
import { DEADLINE_EPOCHS, EPOCH_MS, SEND_EPOCHS, START_EPOCHS, WARM_UP_EPOCHS } from './draw.ts';

const FASTEST_SHARE = 2 / 3;
export const OUTLIER_FACTOR = 2;
/** The first proof after a restart also loads the parameters. */
const COLD_MS = 120_000;
const FIRST_SAMPLE_MS = 10_000;
const PAST_PROOFS = 64;
const DAY_EPOCHS = 48 * DEADLINE_EPOCHS;
/** No run reaches this deadline. The mesh expects a deadline that was slow yesterday to be slow again. */
const SLOW_DEADLINE = 40;
const UNKNOWN_COLUMNS = 'prover signer proveMs stepMs message includedAt gasUsed fee marginMs leadMs'.split(' ');

const ordinaryMs = (random: Random, slowestMs: number): number =>
	random.between(Math.ceil(FASTEST_SHARE * slowestMs), slowestMs);

const putJson = (key: string, value: object): Write => ({
	type: 'put',
	key,
	value: Buffer.from(JSON.stringify(value)),
});

/** The times of one prover. A proof that has not ended by the epoch `slowFrom` takes the slowest ordinary time. */
export function irregularTimes(world: World, name: string, slowestMs: number, slowFrom: number): DrawProofMs {
	const random = Random.of(world.seed, `proofs of ${name}`);
	let warmProcess: Clock | undefined;
	return (process) => {
		const loadMs = warmProcess === undefined || warmProcess === process ? 0 : COLD_MS;
		warmProcess = process;
		// A node that has run for a day has long passed its first sample proofs, so the run does not wait for them.
		if (world.time.now < WARM_UP_EPOCHS * EPOCH_MS) return FIRST_SAMPLE_MS;
		const ms = ordinaryMs(random, slowestMs);
		const end = world.layout.startEpoch + (world.time.now + loadMs + ms) / EPOCH_MS;
		return loadMs + (end > slowFrom ? slowestMs : ms);
	};
}

/** Each slot remembers its last proofs. Unless they were all alike, the latest was an outlier. */
export async function rememberProofs({ seed }: World, machine: Machine, areAlike = false): Promise<void> {
	const { name, layout, hardware, store } = machine;
	const random = Random.of(seed, `past proofs of ${name}`);
	for (const index of range(layout.slots ?? 1)) {
		const slot = `cpu-${index}`;
		const ordinary = range(PAST_PROOFS - 1).map(() => ordinaryMs(random, hardware.proveMs));
		const whole = [...ordinary, OUTLIER_FACTOR * hardware.proveMs].map((ms) => (areAlike ? hardware.proveMs : ms));
		const times = { slot, proofType: WINDOW_TYPE, device: 'cpu', engine: 'own', whole, phases: { prove: whole } };
		await store.write([
			putJson(`t/${slot}/${WINDOW_TYPE}`, times),
			{ type: 'put', key: `d/${WINDOW_TYPE}`, value: encodeCbor(whole) },
		]);
	}
}

/**
 * Each node remembers when the miner software's proofs landed yesterday. With `sentEpochs`, each was sent that long after
 * its challenge. Otherwise the times vary, and one deadline was an outlier.
 */
export async function rememberLandings(world: World, sentEpochs?: number): Promise<void> {
	const writes = world.layout.miners
		.flatMap((miner) => pastRows(world, miner, sentEpochs))
		.map((row, index) => putJson(`history/row/${row.miner}/${row.close}/${row.partition}`, { change: index + 1, row }));
	for (const { store } of world.machines) await store.write(writes);
}

/** Attached software waits for the mesh's slots, at worst behind the partitions of all miners. */
function slowestWorkMs({ layout, machines, chain, callers }: World): number {
	if (callers[0].adapter === undefined) return layout.proveMs;
	const provers = machines.filter((machine) => machine.layout.roles.includes('prover'));
	const slots = provers.reduce((sum, prover) => sum + prover.layout.slots, 0);
	const proofs = layout.miners.flatMap(({ id }) => chain.miner(id).deadlines[1].partitions).length;
	return Math.ceil(proofs / slots) * provers[0].hardware.proveMs;
}

function pastRows(world: World, { id, deadlines, partitionSectors = Infinity }: MinerLayout, sentEpochs?: number) {
	const { seed, layout, chain } = world;
	const slowestMs = slowestWorkMs(world);
	const random = Random.of(seed, `past proofs of f0${id}`);
	return Object.entries(deadlines).flatMap(([key, sectors]) => {
		const { index, challenge, close } = chain.deadline(id, Number(key));
		return range(chain.miner(id).deadlines[index].partitions.length).map((partition) => {
			const ms = index === SLOW_DEADLINE ? OUTLIER_FACTOR * slowestMs : ordinaryMs(random, slowestMs);
			const drawnEpochs = Math.max(SEND_EPOCHS, START_EPOCHS[layout.caller] + Math.floor(ms / EPOCH_MS));
			const landed = Math.min(challenge + (sentEpochs ?? drawnEpochs) + 1, close - 1);
			return {
				...Object.fromEntries(UNKNOWN_COLUMNS.map((column) => [column, null])),
				work: '0'.repeat(64),
				kind: 'post',
				miner: `f0${id}`,
				deadline: index,
				partition,
				close: close - DAY_EPOCHS,
				wallMs: START_WALL_MS + (landed - DAY_EPOCHS - layout.startEpoch) * EPOCH_MS,
				outcome: 'posted',
				sectors: Math.min(sectors.length, partitionSectors),
				skipped: 0,
				marginEpochs: close - landed,
			};
		});
	});
}
