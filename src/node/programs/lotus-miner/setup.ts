/**
 * Reads the settings, workers and sector index of each recorded lotus-miner from its API and its repo, and shares
 * them with the mesh.
 *
 * Invariant: a part that cannot be read keeps its last value, and does not hold back the others. Only the config is
 * forgotten when lotus-miner restarts.
 *
 * Example: a record names the repo, and has a token with read permission. Lotus refuses the call for its paths, so we
 * stop making admin calls. The setup still has the fees from config.toml, and `otherWorkers: -1` for unknown.
 */

import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { parse as parseToml } from 'smol-toml';
import { z } from 'zod';
import { expected, isPosterError } from '../../../domain/errors.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { parseFil, parseMiner } from '../../../input/values.ts';
import { RpcClient, type RpcTarget } from '../../../miner-protocols/rpc-client.ts';
import { lowerKeys, minerStores } from '../../../miner-protocols/storage/store-paths.ts';
import type { Config } from '../../base/config/config.ts';
import { lotusPaths } from '../../base/config/load/storage-files.ts';
import { minerSoftwareOf } from '../../base/config/resolve/miner-software.ts';
import { rpcTargets } from '../../base/config/resolve/software-targets.ts';
import { readNamedFile } from '../../base/home/files.ts';
import { pagesOf } from '../../base/messaging/pages.ts';
import { renewedValue, type SharedValues } from '../../base/messaging/shared-values.ts';
import {
	type ProgramSetup,
	publishSetup,
	recordsByMiner,
	reportConfigError,
	type SetupPorts,
	setupsIn,
} from '../common/setup.ts';
import { shareLocalStores, shareWorkers, workerListOf } from '../common/workers.ts';
import { lastChangeMs } from './config-age.ts';
import { LotusIndex } from './sector-index.ts';
import { findWorkers } from './worker-list.ts';
import { readWorkers, type Workers } from './workers.ts';

/**
 * Some calls are costly: `StorageList` is large, and `WorkerStats` calls every sealing worker. So the pause between two
 * readings doubles up to this time, and starts again when lotus-miner restarts or its paths change.
 */
const MAX_PAUSE_MS = 600_000;
/** If lotus-miner cannot prove without a worker, its workers are read at least this often. */
const NEEDED_WORKERS_POLL_MS = 60_000;

/**
 * The storage paths of a lotus-miner, so that an alarm can name one that the mesh does not read. The subject is the
 * miner's actor id, and a long list takes several pages.
 */
const LOTUS_PATHS = renewedValue('lotus-paths', limits.retentionEpochs, z.array(z.string()));

const Addresses = z.array(z.string()).nullable();
const AddressConfig = z.object({
	PreCommitControl: Addresses,
	CommitControl: Addresses,
	TerminateControl: Addresses,
	DealPublishControl: Addresses,
	DisableWorkerFallback: z.boolean(),
	DisableOwnerFallback: z.boolean().default(false),
});
const ConfigFile = z.object({
	subsystems: z
		.object({ disablewindowpost: z.boolean().default(false), disablewinningpost: z.boolean().default(false) })
		.prefault({}),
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

/** A lotus-miner that does not answer is skipped without an alarm, because software-watch.ts reports that. */
export function shareLotusSetups(node: SetupPorts): void {
	node.settings.follow(['lotus_worker.repos']);
	let readers = new Map<string, SetupReader>();
	node.tasks.every('lotus-setup', limits.healthPollMaxMs, () => {
		const targets = targetsIn(node.settings.current);
		const before = readers;
		readers = new Map();
		// A record and [lotus_worker] can name one lotus-miner by two addresses. We read each miner once, and start from
		// the end of the list, because [lotus_worker] comes last and has the admin token.
		const minersRead = new Set<ActorId>();
		for (const target of targets.toReversed()) {
			const key = `${target.token}:${target.href}`;
			const reader = before.get(key) ?? new SetupReader(node, target);
			readers.set(key, reader);
			if (reader.miner !== undefined) {
				if (minersRead.has(reader.miner)) continue;
				minersRead.add(reader.miner);
			}
			const share = async (signal: AbortSignal): Promise<void> => {
				await reader.share(signal).catch(expected);
			};
			void node.tasks.run(`lotus-setup/${target.label}`, share);
		}
	});
}

/** A record needs no token. If `storage.proxy` names the same lotus-miner, its admin token shows more. */
function targetsIn(config: Config): RpcTarget[] {
	const apis = minerSoftwareOf(config).flatMap(({ program, api }) => (program === 'lotus' ? api : []));
	const proxies = rpcTargets('storage.proxy', config.storage?.proxy ?? []);
	return rpcTargets('miner_software.api', apis).map(
		(target) => proxies.find(({ href }) => href === target.href) ?? target,
	);
}

export function lotusPathsOf(values: Pick<SharedValues, 'list'>, miner: ActorId): readonly string[] {
	return values
		.list(LOTUS_PATHS)
		.flatMap(({ subject, value }) => (subject.split('/')[0] === String(miner) ? value : []));
}

/** Reads one lotus-miner. */
class SetupReader {
	readonly #ports: SetupPorts;
	readonly #target: RpcTarget;
	readonly #rpc: RpcClient;
	readonly #index: LotusIndex;
	/**
	 * The running process. It is replaced when the session id changes, which shows a restart. `startedOff` records
	 * DisableWindowPoSt as we first saw it: Lotus reads its config only at its start, so an edit does not switch proving
	 * on. Our first reading may have followed an edit, so only `isSurelyOff` is evidence for a take-over.
	 */
	#process:
		| { readonly session: string; readonly miner: ActorId; startedOff?: boolean; isSurelyOff?: boolean }
		| undefined;
	/**
	 * Whether to make the calls that need an admin token: those for the paths, the index and the workers. Lotus logs each
	 * refused call, so one refusal clears this until lotus-miner restarts.
	 */
	#hasAdminToken = false;
	/** The repo that last matched this lotus-miner. It is tried first. */
	#repo: string | undefined;
	/** The last config.toml that could be read while this process ran. */
	#config: z.infer<typeof ConfigFile> | undefined;
	/** Why the last attempt to read it failed. A successful read clears it. */
	#configError: string | undefined;
	/** Which addresses may send proofs, from the last answer to `ActorAddressConfig`. */
	#addresses: Partial<ProgramSetup> = {};
	/** The workers outside the mesh. Undefined until `WorkerStats` has answered. */
	#workers: Workers | undefined;
	#workersReadAtMs = -Infinity;
	/** The local storage paths. Each round with an admin token replaces them. */
	#paths: readonly string[] = [];
	/**
	 * When the costly calls are next due; see `MAX_PAUSE_MS`. They are due at once if the `fingerprint` changes.
	 */
	#schedule: { readonly fingerprint: string; readonly pauseMs: number; readonly dueAtMs: number } | undefined;

	constructor(ports: SetupPorts, target: RpcTarget) {
		this.#ports = ports;
		this.#target = target;
		this.#rpc = new RpcClient(target, ports.http);
		this.#index = new LotusIndex(ports, this.#rpc);
	}

	get miner(): ActorId | undefined {
		return this.#process?.miner;
	}

	/**
	 * One round: notices a restart, reads the config and the paths, makes the costly calls if due, and publishes the
	 * setup.
	 */
	async share(signal: AbortSignal): Promise<void> {
		const session = await this.#rpc.call('Session', [], z.string(), signal);
		if (this.#process?.session !== session) {
			this.#process = { session, miner: parseMiner(await this.#rpc.call('ActorAddress', [], z.string(), signal)) };
			this.#config = undefined;
			this.#hasAdminToken = this.#target.token !== undefined;
		}
		const { miner } = this.#process;
		// If this node has restarted after an edit of the config, only the shared setup still knows how the process began.
		const shared = setupsIn(this.#ports.values)('lotus', miner);
		if (shared.session === session && shared.isOff !== undefined)
			this.#process.startedOff ??= shared.offSession === session;
		if (shared.offSession === session && shared.awaitsRestart === false) this.#process.isSurelyOff = true;
		this.#config = (await this.#readConfig(miner)) ?? this.#config;
		if (this.#config !== undefined) this.#process.startedOff ??= this.#config.subsystems.disablewindowpost;
		if (this.#config?.subsystems.disablewindowpost)
			this.#process.isSurelyOff ||= await this.#hasStartedWithConfig(signal).catch(() => false);
		if (this.#hasAdminToken) {
			const error = await this.#sharePaths(miner, signal).catch(expected);
			this.#hasAdminToken = !isPosterError(error, 'adapter-token');
		}

		const isDue = this.#claimCostlyCalls(this.#fingerprint(session, miner));
		const parts = this.#hasAdminToken ? [this.#index.update(miner, isDue, signal)] : [];
		if (isDue) parts.push(this.#readAddresses(signal));
		if (this.#hasAdminToken) parts.push(this.#readWorkers(miner, isDue, signal));
		await Promise.all(parts.map((part) => part.catch(expected)));
		publishSetup(this.#ports.values, 'lotus', miner, this.#setup());
		if (!this.#hasAdminToken) await this.#shareLocalStores(miner);
		else if (isDue) await this.#shareWorkers(miner, signal);
	}

	/**
	 * True if config.toml has not changed since the process started. Lotus notes that time before it reads the file
	 * (node/builder.go:172,311), and its machine's clock gives both times.
	 */
	async #hasStartedWithConfig(signal: AbortSignal): Promise<boolean> {
		const startTime = await this.#rpc.call('StartTime', [], z.string(), signal);
		return (await lastChangeMs(join(this.#repo as string, 'config.toml'))) <= Date.parse(startTime);
	}

	/** Without an admin token, only its storage.json shows that lotus-miner has taken over the store of a worker. */
	async #shareLocalStores(miner: ActorId): Promise<void> {
		const { core, health, values } = this.#ports;
		const workerList = workerListOf(values, miner);
		if (workerList === undefined || this.#repo === undefined) return;
		const attached = new Set(await lotusPaths(this.#repo));
		const paths = health.summaries().find(({ minerId }) => minerId === miner)?.paths ?? [];
		const local = paths.filter(({ node, path }) => node === core.nameOf(core.self) && attached.has(path ?? ''));
		const storeIds = local.flatMap(({ id }) => id ?? []);
		shareLocalStores(values, workerList, storeIds);
	}

	async #shareWorkers(miner: ActorId, signal: AbortSignal): Promise<void> {
		const { storeIds, localStores } = this.#index;
		if (storeIds === undefined || localStores === undefined) return;
		const { clock, values } = this.#ports;
		const found = await findWorkers(this.#rpc, storeIds, localStores, signal);
		const reading = { miner, readWallMs: clock.wallMs(), localStores: [...localStores], ...found };
		shareWorkers(values, { program: 'lotus', ...reading }, 'routine');
	}

	/** Joins the facts whose change may have outdated the answers to the costly calls. */
	#fingerprint(session: string, miner: ActorId): string {
		const workerCounts = Object.values(this.#workers ?? {}).map(({ otherWorkers }) => otherWorkers);
		return [session, ...this.#paths, ...this.#index.lostStores(miner), ...workerCounts].join();
	}

	/** True if the costly calls are due now. It then schedules their next turn. */
	#claimCostlyCalls(fingerprint: string): boolean {
		const now = this.#ports.clock.now();
		const last = this.#schedule?.fingerprint === fingerprint ? this.#schedule : undefined;
		if (last !== undefined && now < last.dueAtMs) return false;
		// The first pause is `healthPollMaxMs`, and each further one is twice as long.
		const pauseMs = Math.min(2 * (last?.pauseMs ?? limits.healthPollMaxMs / 2), MAX_PAUSE_MS);
		this.#schedule = { fingerprint, pauseMs, dueAtMs: now + pauseMs };
		return true;
	}

	/** What we publish. A fallback is what proves without the mesh: Lotus's built-in prover, or its other workers. */
	#setup(): Partial<ProgramSetup> {
		const config = this.#config;
		const { hasRemoteSectors } = this.#index;
		const { startedOff = false, isSurelyOff = false } = this.#process ?? {};
		const isSetOff = config?.subsystems.disablewindowpost ?? false;
		const hasBuiltin = (kind: 'window' | 'winning'): boolean | null => {
			if (hasRemoteSectors) return false;
			if (config === undefined) return null;
			return !config.proving[`disablebuiltin${kind}post`];
		};
		const fallback = (kind: 'window' | 'winning'): ProgramSetup['window'] => ({
			hasBuiltin: hasBuiltin(kind),
			...(this.#workers?.[kind] ?? { otherWorkers: -1 }),
		});
		return {
			window: fallback('window'),
			winning: fallback('winning'),
			...(hasRemoteSectors && { hasRemoteSectors }),
			...(hasRemoteSectors && this.#workers?.window.otherWorkers === 0 && { remoteSectors: this.#index.remoteSectors }),
			...(this.#configError !== undefined && { configError: this.#configError }),
			...(config && { isOff: startedOff || isSetOff, awaitsRestart: isSetOff ? !isSurelyOff : startedOff }),
			...(this.#process && { session: this.#process.session }),
			...(this.#process?.startedOff && { offSession: this.#process.session }),
			...(config?.subsystems.disablewinningpost && { isMiningOff: true }),
			maxFee: config?.fees.maxwindowpostgasfee?.toString() ?? null,
			maximizesCap: config?.fees.maximizewindowpostfeecap ?? null,
			...this.#addresses,
			...this.#index.found,
		};
	}

	/** Alarms name only paths that the mesh lacks, so our own go last. */
	async #sharePaths(miner: ActorId, signal: AbortSignal): Promise<void> {
		const { settings, values } = this.#ports;
		const stores = await minerStores(this.#rpc, signal);
		this.#paths = Object.values(stores);
		this.#index.localStores = Object.keys(stores);
		const own = new Set(settings.current.storage?.paths);
		const pages = pagesOf(this.#paths.toSorted((a, b) => Number(own.has(a)) - Number(own.has(b))));
		values.publishPages(LOTUS_PATHS, String(miner), pages);
	}

	async #readAddresses(signal: AbortSignal): Promise<void> {
		const config = await this.#rpc.call('ActorAddressConfig', [], AddressConfig, signal);
		const { DisableWorkerFallback, DisableOwnerFallback, ...lists } = config;
		const reserved = Object.values(lists).flatMap((list) => list ?? []);
		this.#addresses = { reserved, usesWorker: !DisableWorkerFallback, usesOwner: !DisableOwnerFallback };
	}

	async #readWorkers(miner: ActorId, isDue: boolean, signal: AbortSignal): Promise<void> {
		const { clock, values } = this.#ports;
		const known = setupsIn(values)('lotus', miner);
		const needsWorker = known.window.hasBuiltin === false || known.winning.hasBuiltin === false;
		const isStale = needsWorker && clock.now() - this.#workersReadAtMs >= NEEDED_WORKERS_POLL_MS;
		if (!isDue && !isStale) return;
		this.#workersReadAtMs = clock.now();
		this.#workers = await readWorkers(this.#rpc, known, signal);
	}

	/**
	 * No method of the API returns the config, so we read it from the repo. Unless the record names that, we try the
	 * likely places and take the one whose `token` file matches our token.
	 */
	async #readConfig(miner: ActorId): Promise<z.infer<typeof ConfigFile> | undefined> {
		const { storage, lotusWorker } = this.#ports.settings.current;
		const files = storage?.lotusStorage ?? [];
		const usual = process.env['LOTUS_MINER_PATH'] ?? join(homedir(), '.lotusminer');
		const recorded = recordsByMiner(this.#ports, 'lotus').get(miner)?.repo;
		const repos = recorded ? [recorded] : [...(lotusWorker?.repos ?? []), ...files, ...files.map(dirname), usual];
		let failure: { readonly file: string; readonly error: unknown } | undefined;
		const lastMatchFirst = new Set([...repos.filter((one) => one === this.#repo), ...repos]);
		for (const repo of lastMatchFirst) {
			const read = (name: string): Promise<string> => readNamedFile(join(repo, name));
			if (repo !== recorded) {
				if (this.#target.token === undefined) continue;
				const token = await read('token').catch((error: unknown) => {
					// Only a repo that the operator has named is worth an error. The other places are guesses.
					if (lotusWorker?.repos?.includes(repo)) failure ??= { file: join(repo, 'token'), error };
				});
				if (token === undefined || token.trim() !== this.#target.token) continue;
			}
			this.#repo = repo;
			try {
				const table = parseToml(await read('config.toml'), { integersAsBigInt: 'asNeeded' });
				const config = ConfigFile.parse(lowerKeys(table));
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
