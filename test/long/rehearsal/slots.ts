/**
 * `npm run rehearsal -- --slots 8x60,8x60` times one deadline on provers of known speed, and compares it with the best
 * possible schedule. Each prover is a process, and one further node has the chain, the submitter and the sectors.
 *
 * Each stand-in SNARK sleeps for its slot's time. The sectors have 2 KiB, two to a partition, so that fetching and
 * verifying take little of the cores that all nodes share. The chain has mainnet's epochs, and runs in real time.
 *
 * Each prover first times a sample, as after any first start. The clock starts with the block of the challenge, and
 * stops when the submitter has verified a proof of every partition.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { limits } from '../../../src/domain/limits.ts';
import { epochsOf, MeshBench, PATIENCE_MS, prepareStandInKey } from '../../support/mesh-bench.ts';
import { bestScheduleMs } from '../../support/slot-fleet.ts';
import { until } from '../../support/until.ts';
import type { Options } from './options.ts';
import { CHAIN_NODE, DEADLINE, EPOCH_MS, MINER } from './plan.ts';
import { note } from './report.ts';

const TARGET_RATIO = 1.1;
const POLL_MS = 1_000;
/** A node handles a burst of mined epochs within this time. */
const SETTLE_MS = 3_000;
const { challenge, open, close } = epochsOf(DEADLINE);

const eventsOf = ({ events }: MeshBench, type: string, reason: string) =>
	events.filter((event) => event.node === CHAIN_NODE && event.type === type && event.facts.reason === reason);

export async function rehearseSlots(folder: string, options: Options, report: object) {
	// The bench makes its folder in there.
	process.env['TMPDIR'] = folder;
	await using cleanup = new AsyncDisposableStack();
	const longestMs = Math.max(...options.provers.map(({ proveMs }) => proveMs));
	const sectors = Array.from({ length: 2 * options.partitions }, (_, number) => number);
	const bench = await MeshBench.start(
		{ after: (step) => cleanup.defer(step), diagnostic: note },
		[{ id: MINER, deadlines: { [DEADLINE]: sectors } }],
		EPOCH_MS,
		{ prepareKeys: prepareStandInKey, startEpoch: challenge - Math.ceil((longestMs + 2 * PATIENCE_MS) / EPOCH_MS) },
	);
	await startMesh(bench, options, sectors);
	note('Each prover times a sample.');
	for (const { name } of options.provers) {
		const isTimed = async () => (await bench.cluster.node(name).status()).proofTimes.length > 0;
		await until(`the sample of ${name}`, isTimed, longestMs + PATIENCE_MS, POLL_MS);
	}
	const ms = await timeDeadline(bench, options);
	const bestMs = bestScheduleMs(options.provers, options.partitions);
	const ratio = Number((ms / bestMs).toFixed(3));
	const proofsStarted = bench.events.filter(({ type }) => type === 'prove').length;
	Object.assign(report, { partitions: options.partitions, ms, bestMs, ratio, proofsStarted });
	const verdict = ratio <= TARGET_RATIO ? 'met' : 'MISSED';
	note(`${ms} ms against ${bestMs} ms at best, with ${proofsStarted} proofs started.`);
	note(`The ratio is ${ratio}. Its target of ${TARGET_RATIO} is ${verdict}.`);
	// The bench mines two epochs for each new message, which would use up the deadline if they came one by one.
	await bench.mineTo(open + limits.submitDelayEpochs);
	await until(
		'the messages',
		() => eventsOf(bench, 'push', 'signed').length >= options.partitions,
		PATIENCE_MS,
		POLL_MS,
	);
	await bench.closed(CHAIN_NODE, DEADLINE, options.partitions);
	await bench.assertProven(MINER, DEADLINE, options.partitions);
	if (!options.keep) bench.finish();
	Object.assign(report, { ok: true });
}

async function startMesh(bench: MeshBench, { provers }: Options, sectors: readonly number[]) {
	const { cluster } = bench;
	const config = { ...bench.chainConfig(), storage: { paths: [await bench.storage('disk', { [MINER]: sectors })] } };
	const members = [
		{ name: CHAIN_NODE, example: 'chain-submitter', roles: ['bootstrap', 'chain', 'submitter', 'storage'], config },
		...provers.map(({ name, slots, proveMs }) => {
			const [standIn] = bench.standInConfig().prover.external;
			const external = [{ ...standIn, args: [...standIn.args, '--delay-ms', String(proveMs)], concurrency: slots }];
			return { name, example: 'prover', roles: ['prover'], slots, config: { prover: { slots: 0, external } } };
		}),
	];
	await bench.createMesh(bench.mesh(members));
	const names = members.map(({ name }) => name);
	await cluster.startNodes([CHAIN_NODE], []);
	await cluster.startNodes(names.slice(1), cluster.node(CHAIN_NODE).addresses);
	await cluster.untilConnected(names, PATIENCE_MS);
	await cluster.chain.call('Devnet.Resume');
}

/** It follows the nodes' events, because polling them would take CPU time from the mesh. */
async function timeDeadline(bench: MeshBench, { partitions }: Options): Promise<number> {
	const { chain } = bench.cluster;
	await chain.call('Devnet.Pause');
	await bench.mineTo(challenge - 1);
	await sleep(SETTLE_MS);
	note(`Epoch ${challenge}: the challenge is known.`);
	const startMs = Date.now();
	await bench.mineTo(challenge);
	await chain.call('Devnet.Resume');
	const verified = () => eventsOf(bench, 'result-stored', 'first');
	await until('the proofs', () => verified().length >= partitions, (close - challenge) * EPOCH_MS, POLL_MS);
	return Math.round(verified().at(-1).wallMs - startMs);
}
