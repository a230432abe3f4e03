/** Reads what the API and the repo of each recorded lotus-miner tell about its next proof, and shares it with the mesh. */
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { parse as parseToml } from 'smol-toml';
import { z } from 'zod';
import { TASK_TYPES, WORKER_PREFIX } from '../../../../../compat/lotus/worker-info.ts';
import { RpcClient, type RpcTarget } from '../../../../../compat/rpc-client.ts';
import { lowerKeys, minerStores } from '../../../../../compat/storage/store-paths.ts';
import { expected, isPosterError } from '../../../../../domain/errors.ts';
import type { ActorId } from '../../../../../domain/ids.ts';
import { limits } from '../../../../../domain/limits.ts';
import { decodeText, parseFil, parseMiner } from '../../../../../input/values.ts';
import { mounts } from '../../../../../mounts/index.ts';
import { rpcTargets } from '../../../../base/config/compat-targets.ts';
import { minerSoftwareOf } from '../../../../base/config/miner-software.ts';
import { fitStatement } from '../../../../base/messaging/bounds.ts';
import type { SharedValues, ValueType } from '../../../../base/messaging/shared-values.ts';
import { LotusIndex } from './lotus-index.ts';
import {
	type ProgramSetup,
	publishSetup,
	recordsByMiner,
	reportConfigError,
	type SetupPorts,
	setupsIn,
} from './setup.ts';

/**
 * `StorageList` is large, and `WorkerStats` calls every sealing worker. So the pause between two readings doubles up to
 * this time, and starts again when lotus-miner restarts or its paths change.
 */
const MAX_PAUSE_MS = 600_000;

/** They let an alarm name a path that the mesh does not read. The subject is the miner's actor id. */
const LOTUS_PATHS: ValueType<string[]> = {
	name: 'lotus-paths',
	schema: z.array(z.string()),
	epochs: limits.retentionEpochs,
	renew: true,
};

const Addresses = z.array(z.string()).nullable();
const AddressConfig = z.object({
	PreCommitControl: Addresses,
	CommitControl: Addresses,
	TerminateControl: Addresses,
	DealPublishControl: Addresses,
	DisableWorkerFallback: z.boolean(),
	DisableOwnerFallback: z.boolean().default(false),
});
const WorkerStats = z.record(
	z.string(),
	z.object({ Info: z.object({ Hostname: z.string() }), Tasks: z.array(z.string()).nullable(), Enabled: z.boolean() }),
);
const ConfigFile = z.object({
	subsystems: z.object({ disablewindowpost: z.boolean().default(false) }).prefault({}),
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

/** The probe reports a lotus-miner that does not answer. */
export function shareLotusSetups(node: SetupPorts): void {
	node.settings.follow(['lotus_worker.repos']);
	let readers = new Map<string, SetupReader>();
	node.tasks.every('lotus-setup', limits.healthPollMaxMs, () => {
		const records = minerSoftwareOf(node.settings.current).filter(({ program }) => program === 'lotus');
		const targets = rpcTargets(
			'miner_software.api',
			records.flatMap(({ api }) => api),
		);
		const before = readers;
		readers = new Map();
		// A record and [lotus_worker] can name one lotus-miner by two addresses. The last one has the admin token.
		const taken = new Set<ActorId>();
		for (const target of targets.toReversed()) {
			const key = `${target.token}:${target.href}`;
			const reader = before.get(key) ?? new SetupReader(node, target);
			readers.set(key, reader);
			if (reader.miner !== undefined) {
				if (taken.has(reader.miner)) continue;
				taken.add(reader.miner);
			}
			const share = async (signal: AbortSignal): Promise<void> => void (await reader.share(signal).catch(expected));
			void node.tasks.run(`lotus-setup/${target.label}`, share);
		}
	});
}

export function lotusPathsOf(values: Pick<SharedValues, 'list'>, miner: ActorId): readonly string[] {
	return values.list(LOTUS_PATHS).flatMap(({ subject, value }) => (subject === String(miner) ? value : []));
}

/** A part that cannot be read keeps its last value, and does not hold back the others. */
class SetupReader {
	readonly #ports: SetupPorts;
	readonly #target: RpcTarget;
	readonly #rpc: RpcClient;
	readonly #index: LotusIndex;
	/** The running process. It reads its config only at its start, so an edit does not switch its proving on. */
	#process: { readonly session: string; readonly miner: ActorId; startedOff?: boolean } | undefined;
	/** Its paths, its index and its workers need an admin token. Lotus logs each refused call, so we do not repeat one. */
	#isAdmin = false;
	#repo: string | undefined;
	#config: z.infer<typeof ConfigFile> | undefined;
	#configError: string | undefined;
	#addresses: Partial<ProgramSetup> = {};
	/** The tasks of each enabled worker outside the mesh. */
	#workers: readonly (readonly string[])[] | undefined;
	#paths: readonly string[] = [];
	#last: { readonly state: string; readonly pauseMs: number; readonly untilMs: number } | undefined;

	constructor(ports: SetupPorts, target: RpcTarget) {
		this.#ports = ports;
		this.#target = target;
		this.#rpc = new RpcClient(target, ports.http);
		this.#index = new LotusIndex(ports, this.#rpc);
	}

	get miner(): ActorId | undefined {
		return this.#process?.miner;
	}

	async share(signal: AbortSignal): Promise<void> {
		const session = await this.#rpc.call('Session', [], z.string(), signal);
		if (this.#process?.session !== session) {
			this.#process = { session, miner: parseMiner(await this.#rpc.call('ActorAddress', [], z.string(), signal)) };
			this.#config = undefined;
			this.#isAdmin = this.#target.token !== undefined;
		}
		const { miner } = this.#process;
		if (setupsIn(this.#ports.values)('lotus', miner).offSession === session) this.#process.startedOff = true;
		this.#config = (await this.#readConfig(miner)) ?? this.#config;
		if (this.#config !== undefined) this.#process.startedOff ??= this.#config.subsystems.disablewindowpost;
		if (this.#isAdmin) {
			const error = await this.#sharePaths(miner, signal).catch(expected);
			this.#isAdmin = !isPosterError(error, 'adapter-token');
		}
		const isDue = this.#isDue([session, ...this.#paths, ...this.#index.lostStores(miner)].join());
		const parts = this.#isAdmin ? [this.#index.update(miner, isDue, signal)] : [];
		if (isDue) parts.push(this.#readAddresses(signal));
		if (isDue && this.#isAdmin) parts.push(this.#readWorkers(signal));
		await Promise.all(parts.map((part) => part.catch(expected)));
		publishSetup(this.#ports.values, 'lotus', miner, this.#setup());
	}

	#isDue(state: string): boolean {
		const now = this.#ports.clock.now();
		const last = this.#last?.state === state ? this.#last : undefined;
		if (last !== undefined && now < last.untilMs) return false;
		const pauseMs = Math.min(2 * (last?.pauseMs ?? limits.healthPollMaxMs / 2), MAX_PAUSE_MS);
		this.#last = { state, pauseMs, untilMs: now + pauseMs };
		return true;
	}

	#setup(): Partial<ProgramSetup> {
		const config = this.#config;
		const { hasRemoteSectors } = this.#index;
		const fallback = (kind: 'window' | 'winning'): ProgramSetup['window'] => ({
			hasBuiltin: hasRemoteSectors ? false : config === undefined ? null : !config.proving[`disablebuiltin${kind}post`],
			otherWorkers: this.#workers?.filter((tasks) => tasks.includes(TASK_TYPES[kind])).length ?? -1,
		});
		return {
			window: fallback('window'),
			winning: fallback('winning'),
			...(hasRemoteSectors && { hasRemoteSectors }),
			...(this.#configError !== undefined && { configError: this.#configError }),
			...(config && { isOff: this.#process?.startedOff || config.subsystems.disablewindowpost }),
			...(this.#process?.startedOff && { offSession: this.#process.session }),
			maxFee: config?.fees.maxwindowpostgasfee?.toString() ?? null,
			maximizesCap: config?.fees.maximizewindowpostfeecap ?? null,
			...this.#addresses,
			...this.#index.found,
		};
	}

	/** Only the paths that the mesh does not read are ever named. */
	async #sharePaths(miner: ActorId, signal: AbortSignal): Promise<void> {
		const { settings, values } = this.#ports;
		const stores = await minerStores(this.#rpc, signal);
		this.#paths = Object.values(stores);
		this.#index.localStores = Object.keys(stores);
		const own = new Set(settings.current.storage?.paths);
		const shared = fitStatement(this.#paths.toSorted((a, b) => Number(own.has(a)) - Number(own.has(b))));
		values.publish(LOTUS_PATHS, String(miner), shared);
	}

	async #readAddresses(signal: AbortSignal): Promise<void> {
		const config = await this.#rpc.call('ActorAddressConfig', [], AddressConfig, signal);
		const { DisableWorkerFallback, DisableOwnerFallback, ...lists } = config;
		const reserved = Object.values(lists).flatMap((list) => list ?? []);
		this.#addresses = { reserved, usesWorker: !DisableWorkerFallback, usesOwner: !DisableOwnerFallback };
	}

	async #readWorkers(signal: AbortSignal): Promise<void> {
		this.#workers = Object.values(await this.#rpc.call('WorkerStats', [], WorkerStats, signal))
			.filter(({ Info, Enabled }) => Enabled && !Info.Hostname.startsWith(WORKER_PREFIX))
			.map(({ Tasks }) => Tasks ?? []);
	}

	/** No method of the API returns the config. Unless the record names the repo, it is the one that has the same token. */
	async #readConfig(miner: ActorId): Promise<z.infer<typeof ConfigFile> | undefined> {
		const { storage, lotusWorker } = this.#ports.settings.current;
		const files = storage?.lotusStorage ?? [];
		const usual = process.env['LOTUS_MINER_PATH'] ?? join(homedir(), '.lotusminer');
		const recorded = recordsByMiner(this.#ports, 'lotus').get(miner)?.repo;
		const repos = recorded ? [recorded] : [...(lotusWorker?.repos ?? []), ...files, ...files.map(dirname), usual];
		let failure: { readonly file: string; readonly error: unknown } | undefined;
		for (const repo of new Set([...repos.filter((one) => one === this.#repo), ...repos])) {
			const read = async (name: string): Promise<string> => decodeText(await mounts.readFile(join(repo, name)));
			if (repo !== recorded) {
				if (this.#target.token === undefined) continue;
				const token = await read('token').catch((error: unknown) => {
					// The other places are only guesses.
					if (lotusWorker?.repos?.includes(repo)) failure ??= { file: join(repo, 'token'), error };
				});
				if (token === undefined || token.trim() !== this.#target.token) continue;
			}
			this.#repo = repo;
			try {
				const config = ConfigFile.parse(
					lowerKeys(parseToml(await read('config.toml'), { integersAsBigInt: 'asNeeded' })),
				);
				this.#configError = undefined;
				return config;
			} catch (error) {
				failure = { file: join(repo, 'config.toml'), error };
			}
		}
		this.#configError = failure && reportConfigError(this.#ports, failure.file, failure.error, this.#configError);
		return undefined;
	}
}
