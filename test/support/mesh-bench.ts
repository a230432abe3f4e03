/**
 * A mesh of real processes on an embedded chain. It distributes sectors, records events, queries the chain, and checks
 * that no process outlives the test.
 *
 * The chain stays paused, and a test mines when its condition holds, so a busy machine costs only time. The nodes are
 * configured with mainnet's epoch duration, because they would learn a wrong one from mined bursts. A pause then looks
 * like a few null rounds: nodes without a full node count one epoch per 30 s, and no wait lasts long enough for
 * `chain-stalled`. Leases and heartbeats use wall time only.
 */
import assert from 'node:assert/strict';
import { cp, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { Cluster } from '../../src/cli/demo/cluster.ts';
import type { ClusterNode } from '../../src/cli/demo/cluster-node.ts';
import type { GenesisFile } from '../../src/cli/demo/genesis-file.ts';
import type { MeshPlan } from '../../src/cli/demo/mesh-homes.ts';
import { prepareNative, prepareParameters, type SealedSectors } from '../../src/cli/demo/preparation.ts';
import type { PartitionStatistics } from '../../src/devnet/statistics.ts';
import { isPosterError } from '../../src/domain/errors.ts';
import { actorId, deadlineIndex } from '../../src/domain/ids.ts';
import { limits } from '../../src/domain/limits.ts';
import { defaultCacheDir } from '../../src/io/native/build/build.ts';
import { runNative } from '../../src/io/native/worker/one-shot.ts';
import { readSecretFile } from '../../src/node/base/home/files.ts';
import type { ClaimRow, ControlEvent } from '../../src/node/operations/control/api.ts';
import { ensureSectors } from './native-fixtures.ts';
import { until } from './until.ts';

const EPOCH_MS = 30_000;
const NETWORK = 'poster-e2e';
const WINDOW_2KIB = 10;
const SEAL_2KIB = 5;
const PERIOD_EPOCHS = 48 * 60;
/** Epochs from the start to the first challenge. */
const LEAD_EPOCHS = 8;
/** From the challenge to the close of its deadline. */
const WINDOW_EPOCHS = 80;
/** Epochs after a close until its faults are visible. */
export const SETTLE_EPOCHS = 2;
/** A timeout that only a real failure reaches, even on a loaded machine. */
export const PATIENCE_MS = 240_000;
/** Polling interval. Faster polling would load the nodes. */
const ASK_MS = 100;
/** While `mineUntil` sees no new message, it mines at this interval, because some steps of a submitter wait for an epoch. */
const IDLE_MINING_MS = 1_000;
const STAND_IN = join(import.meta.dirname, 'fakes/trapdoor-prover.ts');

/** A test, or a program that cleans up as a test does. */
type Owner = Pick<TestContext, 'after' | 'diagnostic'>;

export interface MinerLayout {
	readonly id: number;
	/** Sector numbers of each deadline, two to a partition. */
	readonly deadlines: Readonly<Record<number, readonly number[]>>;
}

export interface SeenEvent extends ControlEvent {
	readonly node: string;
}

export interface DeadlineEpochs {
	readonly challenge: number;
	readonly open: number;
	readonly close: number;
}

/** A deadline's epochs in the first full proving period. */
export function epochsOf(deadline: number): DeadlineEpochs {
	const open = PERIOD_EPOCHS + deadline * 60;
	return { challenge: open + 60 - WINDOW_EPOCHS, open, close: open + 60 };
}

export class MeshBench {
	readonly folder: string;
	readonly cluster: Cluster;
	readonly native: string;
	readonly testParameters: string;
	readonly sealed: ReadonlyMap<number, SealedSectors>;
	/** Held provers withhold their proofs while this file exists. */
	readonly holdFile: string;
	readonly #epochMs: number;
	readonly events: SeenEvent[] = [];
	plan: MeshPlan | undefined;
	/** Logs are kept unless the test finished and every rule passed. */
	#finished = false;
	#failed = false;

	private constructor(
		folder: string,
		cluster: Cluster,
		prepared: { readonly native: string; readonly testParameters: string; readonly epochMs: number },
		sealed: ReadonlyMap<number, SealedSectors>,
	) {
		this.folder = folder;
		this.cluster = cluster;
		this.native = prepared.native;
		this.testParameters = prepared.testParameters;
		this.sealed = sealed;
		this.holdFile = join(folder, 'hold');
		this.#epochMs = prepared.epochMs;
	}

	/** Starts the chain, paused before the first challenge of deadline 1. Everything is cleaned up after the test. */
	static async start(
		t: Owner,
		miners: readonly MinerLayout[],
		epochMs = EPOCH_MS,
		{
			policy = {},
			startEpoch = epochsOf(1).challenge - LEAD_EPOCHS,
			changeMiner = (miner) => miner,
			prepareKeys = prepareParameters,
			fullNodes = 1,
		} = {},
	): Promise<MeshBench> {
		const native = await prepareNative(() => undefined);
		const testParameters = await prepareKeys(native, () => undefined);
		const sealed = new Map<number, SealedSectors>();
		for (const miner of miners) sealed.set(miner.id, await sectorsOf(miner));
		const folder = await mkdtemp(join(tmpdir(), 'poster-e2e-'));
		const cluster = await Cluster.start(folder, {
			genesis: { miners: genesisOf(miners, sealed).miners.map(changeMiner), policy },
			network: NETWORK,
			epochMs,
			startEpoch,
			fullNodes,
			testParameters,
			native,
		});
		const bench = new MeshBench(folder, cluster, { native, testParameters, epochMs }, sealed);
		t.after(async () => {
			const pids = cluster.processes.running.map(({ pid }) => pid);
			await cluster.close();
			for (const pid of pids) assert.equal(isAlive(pid), false, `process ${pid} is left`);
			if (bench.#finished && !bench.#failed) await rm(folder, { recursive: true });
			else await bench.#keep(t);
		});
		return bench;
	}

	/** For tests that are not about proving. Their provers must use `standInConfig`. */
	static startWithStandIn(t: TestContext, miners: readonly MinerLayout[]): Promise<MeshBench> {
		return MeshBench.start(t, miners, EPOCH_MS, { prepareKeys: prepareStandInKey });
	}

	/** One slot that forges the SNARK. Vanilla proofs, verification and disputes stay real. */
	standInConfig() {
		const args = [STAND_IN, '--params', this.testParameters, '--hold', this.holdFile];
		return { prover: { slots: 0, external: [{ bin: process.execPath, args, ready_timeout_ms: PATIENCE_MS }] } };
	}

	holdProofs(): Promise<void> {
		return writeFile(this.holdFile, '');
	}

	releaseProofs(): Promise<void> {
		return rm(this.holdFile);
	}

	/** A subtest whose failure keeps the logs. */
	async rule(t: TestContext, what: string, check: () => Promise<void> | void): Promise<void> {
		await t.test(what, async () => {
			try {
				await check();
			} catch (error) {
				this.#failed = true;
				throw error;
			}
		});
	}

	/** Saves the recorded events next to the logs. */
	async #keep(t: Owner): Promise<void> {
		await writeFile(
			join(this.folder, 'events.jsonl'),
			this.events.map((event) => `${JSON.stringify(event)}\n`).join(''),
		);
		t.diagnostic(`events, logs and homes: ${this.folder}`);
	}

	finish(): void {
		this.#finished = true;
	}

	/** Plan of a mesh on this chain for all its miners. */
	mesh(members: MeshPlan['members'], config: MeshPlan['config'] = {}): MeshPlan {
		const { started } = this.cluster.chain;
		return {
			root: join(this.folder, 'homes'),
			network: NETWORK,
			miners: started.miners.map(({ miner, sender }) => ({ miner: actorId(Number(miner.slice(2))), sender })),
			members,
			config: {
				network: { listen: ['/ip4/127.0.0.1/tcp/0'], ...(config['network'] as object) },
				proofs: { test_parameters: this.testParameters },
				epoch_ms: this.#epochMs,
				// At the default priority, other programs on the machine would starve the workers.
				native: { nice: 0 },
				...(config['rehearsal'] !== undefined && { rehearsal: config['rehearsal'] }),
			},
		};
	}

	/** Creates the homes and subscribes to every node's events. */
	async createMesh(plan: MeshPlan): Promise<void> {
		this.plan = plan;
		await this.cluster.createMesh(plan);
		for (const node of this.cluster.nodes.values()) this.listen(node);
	}

	listen(node: ClusterNode): void {
		node.onEvent((event, { name }) => void this.events.push({ ...event, node: name }));
	}

	/** `[chain]` and `[submitter]` for all miners, signing in the full node. Pass `url` to use a proxy. */
	chainConfig(url: string = this.cluster.chain.started.url) {
		const { miners, dir } = this.cluster.chain.started;
		return {
			chain: { url: url.replace(/^http/, 'ws'), token_file: join(dir, 'token-sign') },
			submitter: { miners: miners.map(({ miner }) => ({ miner, wallet: 'node' })) },
		};
	}

	/** A storage folder with copies of these sectors. */
	async storage(name: string, holdings: Readonly<Record<number, readonly number[]>>): Promise<string> {
		const target = join(this.folder, 'storage', name);
		for (const [miner, numbers] of Object.entries(holdings)) {
			const { dir } = this.sealedOf(Number(miner));
			for (const number of numbers) {
				for (const kind of ['sealed', 'cache']) {
					await mkdir(join(target, kind), { recursive: true });
					const entry = join(kind, `s-t0${miner}-${number}`);
					await cp(join(dir, entry), join(target, entry), { recursive: true });
				}
			}
		}
		return target;
	}

	sealedOf(miner: number): SealedSectors {
		const found = this.sealed.get(miner);
		assert.ok(found, `no miner ${miner}`);
		return found;
	}

	/** Polls until the condition holds, and retries when a busy node does not respond. */
	async waitFor(what: string, holds: () => Promise<boolean>): Promise<void> {
		const asked = async (): Promise<boolean> => {
			try {
				return await holds();
			} catch (error) {
				// Tests check for dead nodes at the end.
				if (isPosterError(error, 'node-not-running')) return false;
				throw error;
			}
		};
		await until(what, asked, PATIENCE_MS, ASK_MS);
	}

	/** Resolves with the first matching event, including past ones. */
	async event(what: string, fits: (event: SeenEvent) => boolean): Promise<SeenEvent> {
		await until(what, () => this.events.some(fits), PATIENCE_MS);
		return this.events.find(fits) as SeenEvent;
	}

	/** Does nothing if the chain is already there. */
	async mineTo(epoch: number): Promise<void> {
		const { chain } = this.cluster;
		await chain.call('Devnet.Mine', [Math.max(0, epoch - (await chain.height())), 0]);
	}

	/** Executes each new message at once until the condition holds. It mines without a message only up to `lastEpoch`. */
	async mineUntil(what: string, holds: () => Promise<boolean> | boolean, lastEpoch: number): Promise<void> {
		const { chain } = this.cluster;
		const seen = new Set<string>();
		let minedAt = performance.now();
		await this.waitFor(what, async () => {
			if (await holds()) return true;
			const known = seen.size;
			const pending = await chain.call<readonly unknown[] | null>('Filecoin.MpoolPending', [null]);
			for (const message of pending ?? []) seen.add(JSON.stringify(message));
			const isIdle = seen.size === known;
			if (isIdle && (performance.now() - minedAt < IDLE_MINING_MS || (await chain.height()) >= lastEpoch)) return false;
			// One tipset includes a message, and the next executes it.
			await chain.call('Devnet.Mine', [isIdle ? 1 : 2, 0]);
			minedAt = performance.now();
			return false;
		});
	}

	/** Mines as `mineUntil` does until the promise settles. */
	async mineDuring<T>(what: string, promise: Promise<T>, lastEpoch: number): Promise<T> {
		let isSettled = false;
		void Promise.allSettled([promise]).then(() => {
			isSettled = true;
		});
		await this.mineUntil(what, () => isSettled, lastEpoch);
		return promise;
	}

	/** Mines to the challenge, and waits until `witness` has this many proofs without skipped sectors. */
	async proven(witness: string, deadline: number, partitions: number): Promise<void> {
		await this.mineTo(epochsOf(deadline).challenge);
		// Each proof gets its own timeout.
		for (let count = 1; count <= partitions; count++) {
			await this.waitFor(
				`proof ${count} of deadline ${deadline}`,
				async () => (await this.#count(witness, deadline, ({ result }) => result?.skipped === 0)) >= count,
			);
		}
	}

	/** Mines as the mesh proves and submits, until `witness` has confirmed this many partitions. */
	async confirmed(witness: string, deadline: number, partitions: number): Promise<void> {
		const { open, close } = epochsOf(deadline);
		const reached = async (...phases: readonly string[]): Promise<boolean> =>
			(await this.#count(witness, deadline, ({ phase }) => phases.includes(phase))) === partitions;
		await this.proven(witness, deadline, partitions);
		await this.mineTo(open + limits.submitDelayEpochs);
		// The second half of the window is left for the messages themselves and their confirmation.
		await this.mineUntil(`deadline ${deadline} is on chain`, () => reached('included', 'done'), (open + close) / 2);
		await this.cluster.chain.call('Devnet.Mine', [limits.confirmationEpochs, 0]);
		// A node looks a message up once per head, so a head that arrives during a lookup confirms nothing.
		await this.mineUntil(`${witness} has confirmed deadline ${deadline}`, () => reached('done'), close - 1);
	}

	/** As `confirmed`, and then mines past the close. */
	async closed(witness: string, deadline: number, partitions: number): Promise<void> {
		await this.confirmed(witness, deadline, partitions);
		await this.mineTo(epochsOf(deadline).close + SETTLE_EPOCHS);
	}

	async #count(witness: string, deadline: number, fits: (row: ClaimRow) => boolean): Promise<number> {
		const { claims } = await this.cluster.node(witness).claims();
		return claims.filter((row) => row.kind === 'post' && row.deadline === deadline && fits(row)).length;
	}

	/** The on-chain outcome of each partition of a closed deadline. */
	async outcome(miner: number, deadline: number): Promise<readonly PartitionStatistics[]> {
		const { partitions } = await this.cluster.chain.stats();
		return partitions
			.filter((row) => row.miner === `f0${miner}` && row.deadline === deadline)
			.sort((a, b) => a.partition - b.partition);
	}

	/** Every partition was accepted once, paid for once, and its proof survives a dispute. */
	async assertProven(miner: number, deadline: number, partitions: number): Promise<void> {
		const outcome = await this.outcome(miner, deadline);
		assert.deepEqual(
			outcome.map(({ partition, accepted, messages, missed }) => ({ partition, accepted, messages, missed })),
			Array.from({ length: partitions }, (_, partition) => ({ partition, accepted: 1, messages: 1, missed: false })),
		);
		const disputing = this.cluster.chain.disputeAll(actorId(miner), deadlineIndex(deadline));
		const disputes = await this.mineDuring('the disputes are executed', disputing, Infinity);
		assert.deepEqual(disputes, { made: partitions, survived: partitions, lost: 0 });
	}

	/** Faulty sectors of the miner. */
	async faults(miner: number): Promise<readonly number[]> {
		return [...(await this.cluster.chain.faults(actorId(miner)))];
	}

	async metricAtLeast(node: string, name: string, least: number): Promise<void> {
		await this.waitFor(`${name} of ${node}`, async () => (await this.metric(node, name)) >= least);
	}

	/** Sums a node's series of one metric whose labels match. */
	async metric(node: string, name: string, labels: RegExp = /.*/): Promise<number> {
		const bytes = await readSecretFile(this.cluster.node(node).home.paths.control, 4096);
		const { url } = JSON.parse(String(bytes)) as { url: string };
		const text = await (await fetch(`${url}/metrics`)).text();
		return text
			.split('\n')
			.filter((line) => line.startsWith(name) && labels.test(line))
			.reduce((sum, line) => sum + Number(line.slice(line.lastIndexOf(' '))), 0);
	}
}

async function sectorsOf({ id, deadlines }: MinerLayout): Promise<SealedSectors> {
	const numbers = Object.values(deadlines).flat();
	const { dir, sectors } = await ensureSectors(id, Math.max(...numbers) + 1);
	const used = sectors.filter(({ number }) => numbers.includes(number));
	return { dir, sectors: used.map((sector) => ({ ...sector, sealProof: SEAL_2KIB })) };
}

/** Returns the folder with a verifying key whose trapdoor the stand-in prover knows. */
export async function prepareStandInKey(native: string): Promise<string> {
	const dir = join(defaultCacheDir(process.env), 'test-params-stand-in');
	await runNative(native, ['params', 'generate-test', '--dir', dir, '--fast', '--vk-only'], () => undefined);
	return dir;
}

function genesisOf(miners: readonly MinerLayout[], sealed: ReadonlyMap<number, SealedSectors>): GenesisFile {
	return {
		miners: miners.map(({ id, deadlines }) => ({
			id,
			proofType: WINDOW_2KIB,
			periodOffset: 0,
			sectors: Object.entries(deadlines).flatMap(([deadline, numbers]) =>
				numbers.map((number) => {
					const sector = sealed.get(id)?.sectors.find((candidate) => candidate.number === number);
					assert.ok(sector?.commR, `sector ${number} of f0${id} is sealed`);
					const { commR, sealProof } = sector;
					return { number, commR, sealProof, deadline: Number(deadline) };
				}),
			),
		})),
	};
}

function isAlive(pid: number | undefined): boolean {
	if (pid === undefined) return false;
	try {
		process.kill(pid, 0);
		return true;
	} catch (error) {
		if ((error as NodeJS.ErrnoException).code === 'ESRCH') return false;
		throw error;
	}
}
