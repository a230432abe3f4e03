/** Reads what the API and the repo of each attached lotus-miner tell about its next proof, and shares it with the mesh. */
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { parse as parseToml } from 'smol-toml';
import { z } from 'zod';
import { TASK_TYPES, WORKER_PREFIX } from '../../../../compat/lotus/worker-info.ts';
import { RpcClient, type RpcTarget } from '../../../../compat/rpc-client.ts';
import { RemoteIndex } from '../../../../compat/storage/remote-index.ts';
import { lowerKeys, minerPaths } from '../../../../compat/storage/store-paths.ts';
import { Bitfield } from '../../../../domain/bitfield.ts';
import { expected } from '../../../../domain/errors.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import { decodeText, parseFil, parseMiner } from '../../../../input/values.ts';
import { mounts } from '../../../../mounts/index.ts';
import { lotusWorkerMiners } from '../../../base/config/live-targets.ts';
import { fitStatement } from '../../../base/messaging/bounds.ts';
import { bitfield } from '../../../base/messaging/fields.ts';
import type { SharedValues, ValueType } from '../../../base/messaging/shared-values.ts';
import type { Needs } from '../../../base/node-base.ts';
import type { Health } from '../sectors/api.ts';

/**
 * `StorageList` is large, and `WorkerStats` calls every sealing worker. So the pause between two readings doubles up to
 * this time, and starts again when lotus-miner restarts or its paths change.
 */
const MAX_PAUSE_MS = 600_000;
/** This many runs of sector numbers fit in one statement. */
const UNINDEXED_RUNS = 5_000;
/** A member's holdings can only be read by range. */
const COMPARED = Bitfield.ofBounds([0, 2 ** 26]);

const Fallback = z.object({
	/** Null if no member can read the config of lotus-miner. */
	hasBuiltin: z.boolean().nullable(),
	/** Its enabled workers for this proof, apart from those of the mesh. */
	otherWorkers: z.int(),
});

const LotusSetup = z.object({
	window: Fallback,
	winning: Fallback,
	/** `MaxWindowPoStGasFee` in attoFIL. Null if the config does not set it, or cannot be read. */
	maxFee: z.string().regex(/^\d+$/).nullable(),
	/** `MaximizeWindowPoStFeeCap`. Null if the config cannot be read. */
	maximizesCap: z.boolean().nullable(),
	/** The control addresses that it keeps for other messages than proofs. */
	reserved: z.array(z.string()),
	usesWorker: z.boolean(),
	/** The sectors that the mesh's storage has and its index lacks. They need not be live. */
	unindexed: bitfield(Number.MAX_SAFE_INTEGER),
});
export type LotusSetup = z.infer<typeof LotusSetup>;

/** The subject of both values is the miner's actor id. */
const LOTUS_SETUP: ValueType<LotusSetup> = {
	name: 'lotus-setup',
	schema: LotusSetup,
	epochs: limits.retentionEpochs,
	renew: true,
};
/** They let an alarm name a path that the mesh does not read. */
const LOTUS_PATHS: ValueType<string[]> = { ...LOTUS_SETUP, name: 'lotus-paths', schema: z.array(z.string()) };

const Addresses = z.array(z.string()).nullable();
const AddressConfig = z.object({
	PreCommitControl: Addresses,
	CommitControl: Addresses,
	TerminateControl: Addresses,
	DealPublishControl: Addresses,
	DisableWorkerFallback: z.boolean(),
});
const WorkerStats = z.record(
	z.string(),
	z.object({ Info: z.object({ Hostname: z.string() }), Tasks: z.array(z.string()).nullable(), Enabled: z.boolean() }),
);
const ConfigFile = z.object({
	proving: z
		.object({ disablebuiltinwindowpost: z.boolean(), disablebuiltinwinningpost: z.boolean() })
		.partial()
		.prefault({}),
	fees: z
		.object({
			maxwindowpostgasfee: z.string().transform(parseFil).optional(),
			maximizewindowpostfeecap: z.boolean().default(true),
		})
		.prefault({}),
});

type Ports = Needs<'settings' | 'clock' | 'http' | 'core' | 'tasks' | 'values'> & {
	readonly health: Pick<Health, 'summaries'>;
};

/** Only a node with [lotus_worker] can ask a miner. The Lotus worker reports one that does not answer. */
export function shareLotusSetups(node: Ports): void {
	for (const target of lotusWorkerMiners(node.settings)) {
		const reader = new SetupReader(node, target);
		node.tasks.every(
			`lotus-setup/${target.label}`,
			limits.healthPollMaxMs,
			async (signal) => void (await reader.share(signal).catch(expected)),
		);
	}
}

/** The newest reading of any member. One that could read the config comes first. */
export function lotusSetupOf(values: Pick<SharedValues, 'list'>, miner: ActorId): LotusSetup | undefined {
	const all = values.list(LOTUS_SETUP).filter(({ subject }) => subject === String(miner));
	const newestFirst = all.sort((a, b) => b.epoch - a.epoch).map(({ value }) => value);
	return newestFirst.find(({ window }) => window.hasBuiltin !== null) ?? newestFirst[0];
}

/** True if lotus-miner is known to wait for the mesh instead (storage/sealer/manager_post.go). */
export function lacksFallback(setup: LotusSetup | undefined, kind: 'window' | 'winning'): boolean {
	return setup?.[kind].hasBuiltin === false && setup[kind].otherWorkers === 0;
}

export function lotusPathsOf(values: Pick<SharedValues, 'list'>, miner: ActorId): readonly string[] {
	return values.list(LOTUS_PATHS).flatMap(({ subject, value }) => (subject === String(miner) ? value : []));
}

class SetupReader {
	readonly #ports: Ports;
	readonly #target: RpcTarget;
	readonly #rpc: RpcClient;
	#miner: ActorId | undefined;
	#last: { readonly state: string; readonly pauseMs: number; readonly untilMs: number } | undefined;

	constructor(ports: Ports, target: RpcTarget) {
		this.#ports = ports;
		this.#target = target;
		this.#rpc = new RpcClient(target, ports.http);
	}

	async share(signal: AbortSignal): Promise<void> {
		const { settings, clock, values } = this.#ports;
		const session = await this.#rpc.call('Session', [], z.string(), signal);
		const paths = await minerPaths(this.#rpc, signal);
		const state = [session, ...paths, ...this.#lostStores()].join();
		const last = this.#last?.state === state ? this.#last : undefined;
		if (last !== undefined && clock.now() < last.untilMs) return;
		const pauseMs = Math.min(2 * (last?.pauseMs ?? limits.healthPollMaxMs / 2), MAX_PAUSE_MS);
		this.#last = { state, pauseMs, untilMs: clock.now() + pauseMs };
		const miner = parseMiner(await this.#rpc.call('ActorAddress', [], z.string(), signal));
		this.#miner = miner;
		// Only the paths that the mesh does not read are ever named.
		const own = new Set(settings.current.storage?.paths);
		const shared = fitStatement(paths.toSorted((a, b) => Number(own.has(a)) - Number(own.has(b))));
		values.publish(LOTUS_PATHS, String(miner), shared);
		values.publish(LOTUS_SETUP, String(miner), await this.#read(miner, signal));
	}

	async #read(miner: ActorId, signal: AbortSignal): Promise<LotusSetup> {
		const { DisableWorkerFallback, ...lists } = await this.#rpc.call('ActorAddressConfig', [], AddressConfig, signal);
		const others = Object.values(await this.#rpc.call('WorkerStats', [], WorkerStats, signal)).filter(
			({ Info, Enabled }) => Enabled && !Info.Hostname.startsWith(WORKER_PREFIX),
		);
		const config = await this.#config();
		const fallback = (kind: 'window' | 'winning'): LotusSetup['window'] => ({
			hasBuiltin: config === undefined ? null : !config.proving[`disablebuiltin${kind}post`],
			otherWorkers: others.filter(({ Tasks }) => Tasks?.includes(TASK_TYPES[kind])).length,
		});
		return {
			window: fallback('window'),
			winning: fallback('winning'),
			maxFee: config?.fees.maxwindowpostgasfee?.toString() ?? null,
			maximizesCap: config?.fees.maximizewindowpostfeecap ?? null,
			reserved: Object.values(lists).flatMap((list) => list ?? []),
			usesWorker: !DisableWorkerFallback,
			unindexed: await this.#unindexed(miner, signal),
		};
	}

	/** The ids of the stores that no member can read. The index still lists their copies, which prove nothing. */
	#lostStores(): readonly string[] {
		const paths = this.#ports.health.summaries().find(({ minerId }) => minerId === this.#miner)?.paths ?? [];
		const readable = new Set(paths.flatMap(({ id, problem }) => (problem === null ? id : [])));
		return [...new Set(paths.flatMap(({ id }) => (id === null || readable.has(id) ? [] : id)))].sort();
	}

	/** The holdings are taken first, so that a sector that is sealed meanwhile does not count. */
	async #unindexed(miner: ActorId, signal: AbortSignal): Promise<Bitfield> {
		const { core, clock } = this.#ports;
		const held = core
			.members('storage', miner)
			.filter(({ isUp }) => isUp)
			.flatMap(({ id }) => core.holdingsOf(id, miner)?.intersect(COMPARED) ?? []);
		if (held.length === 0) return Bitfield.empty;
		const index = new RemoteIndex(this.#lostStores());
		await index.refresh(this.#rpc, signal, () => clock.nextTurn());
		const lacking = [...index.pages(miner).values()].reduce(
			(rest, page) => rest.subtract(page),
			held.reduce((all, one) => all.union(one)),
		);
		return Bitfield.ofBounds(lacking.bounds.slice(0, 2 * UNINDEXED_RUNS));
	}

	/** No method of the API returns the config. The miner's repo is the one that has the same token. */
	async #config(): Promise<z.infer<typeof ConfigFile> | undefined> {
		const files = this.#ports.settings.current.storage?.lotusStorage ?? [];
		const usual = process.env['LOTUS_MINER_PATH'] ?? join(homedir(), '.lotusminer');
		for (const repo of [...files, ...files.map(dirname), usual]) {
			const read = async (name: string): Promise<string> => decodeText(await mounts.readFile(join(repo, name)));
			try {
				if ((await read('token')).trim() !== this.#target.token) continue;
				return ConfigFile.parse(lowerKeys(parseToml(await read('config.toml'), { integersAsBigInt: 'asNeeded' })));
			} catch {
				// This is no repo, or one that this node cannot read.
			}
		}
		return undefined;
	}
}
