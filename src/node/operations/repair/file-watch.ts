/**
 * Without a chain node, nothing lists the sectors that a miner must prove. A storage node then watches the files that it
 * has held: it samples them for damage, and notices when they vanish.
 *
 * `scanned` gets each scan of the storage paths. The rehearsal runs the step from `steps` in each of its rounds, and
 * turns the problems into `storage-unavailable` alarms.
 */

import { minerAddress } from '../../../codec/chain/address.ts';
import { Bitfield } from '../../../domain/bitfield.ts';
import { expected } from '../../../domain/errors.ts';
import { type ActorId, sectorNumber } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { isGranted } from '../../../domain/roster.ts';
import { isDenied, isIoError } from '../../../io/native/storage/storage-texts.ts';
import type { Holdings, StorageProblem, VanillaSource } from '../../../ports/vanilla.ts';
import { LAST_RESORT } from '../../../text/fix.ts';
import { countOf } from '../../../text/format.ts';
import { safeText } from '../../../text/safe-text.ts';
import { servedMinerIds } from '../../base/config/served-miners.ts';
import type { Needs } from '../../base/node-base.ts';
import { withTimeout } from '../../base/runtime/with-timeout.ts';
import type { Attempt, Problem, Step } from '../../monitoring/observations/rehearsal/step.ts';
import { randomSectors } from '../../monitoring/observations/rehearsal/stored-sectors.ts';
import { rangesText } from '../../monitoring/observations/sectors/alarms/text.ts';
import { permissionAdvice } from '../../proving/storage/access-advice.ts';
import { ioErrorAdvice } from '../../proving/storage/path-alarms.ts';
import type { OwnSectors } from './own-sectors.ts';
import { heldIn } from './storage-paths.ts';
import type { Vanished, VanishedSectors } from './vanished-sectors.ts';

/** Without a chain node, this many sectors of a miner that leave one path within this many epochs raise an alarm. */
const VANISHED_SECTORS = 16;
const VANISHED_EPOCHS = 120;

/** The sectors that one round samples, for all miners together. */
const ROUND_SECTORS = 64;
/** One miner's reads run in sequence, so its share of a round is limited. */
const MINER_SECTORS = 16;

export interface FileWatchPorts extends Needs<'clock' | 'random' | 'core' | 'roster'> {
	readonly source: Pick<VanillaSource, 'folderOf'>;
	/** Undefined without local paths. */
	readonly own: Pick<OwnSectors, 'read'> | undefined;
	readonly vanished: VanishedSectors;
	/** The sectors that have a replica on the path. Undefined if the path cannot be listed. */
	readonly replicas: (miner: ActorId, path: string, signal: AbortSignal) => Promise<Bitfield | undefined>;
	/** Those of the sectors that have a cache on the path. */
	readonly caches: (miner: ActorId, path: string, sectors: Bitfield, signal: AbortSignal) => Promise<Bitfield>;
}

/** Sectors of one miner on one path that cannot be proven. */
interface Loss extends Omit<Vanished, 'sinceWallMs'> {
	readonly cause: string;
	readonly isDenied?: boolean;
	/** A path that the node may not read. The files may have moved there. */
	readonly forbidden?: StorageProblem | undefined;
}

export class FileWatch {
	readonly #ports: FileWatchPorts;
	readonly #scans = new Map<ActorId, Holdings>();
	/**
	 * By miner and sector: why the read failed. Each is read again in every round, until it passes or is no longer
	 * listed.
	 */
	readonly #damaged = new Map<ActorId, ReadonlyMap<number, string>>();
	/** Rises when sectors vanish or are forgotten. It is an input of the step, so the rehearsal then repeats that. */
	#changes = 0;

	constructor(ports: FileWatchPorts) {
		this.#ports = ports;
	}

	scanned(miner: ActorId, holdings: Holdings): void {
		const { vanished, clock } = this.#ports;
		this.#scans.set(miner, holdings);
		if (!this.#lacksChainNode(miner)) void vanished.suspend(miner);
		else if (vanished.compare(miner, holdings, clock.wallMs())) this.#changes++;
	}

	steps(): readonly Step[] {
		const { core, roster } = this.#ports;
		const miners = servedMinerIds(roster(), core.self).filter(
			(miner) => this.#scans.has(miner) && this.#lacksChainNode(miner),
		);
		const step = { step: 'files', target: 'files', miners: [], inputs: [this.#changes] };
		return miners.length === 0 ? [] : [{ ...step, run: (attempt) => this.#run(miners, attempt) }];
	}

	/** Accepts that the vanished sectors are gone, and returns them. */
	async forget(): Promise<readonly Vanished[]> {
		const { vanished } = this.#ports;
		const entries = vanished.list();
		for (const entry of entries) vanished.set({ ...entry, sectors: Bitfield.empty });
		this.#changes++;
		await vanished.save();
		return entries;
	}

	#lacksChainNode(miner: ActorId): boolean {
		return !this.#ports.roster().peers.some((peer) => isGranted(peer, 'chain', miner));
	}

	async #run(miners: readonly ActorId[], attempt: Attempt): Promise<readonly Problem[]> {
		const { clock, core, vanished } = this.#ports;
		if (!core.hasRole('storage')) return this.#missingRoleProblems(miners);
		const entries = vanished.list().filter(({ miner }) => miners.includes(miner));
		const evenShare = Math.floor(ROUND_SECTORS / miners.length);
		const share = Math.max(limits.rehearsalStoredSectors, Math.min(MINER_SECTORS, evenShare));
		const losses = await withTimeout(clock, attempt, async (signal) => {
			const sampled = Promise.all(miners.map((miner) => this.#sample(miner, share, signal)));
			const gone = Array.fromAsync(entries, (entry) => this.#findLosses(entry, signal));
			return (await Promise.all([gone, sampled])).flat(2);
		});
		await vanished.save();
		const node = core.nameOf(core.self);
		return [...Map.groupBy(losses, ({ path }) => path)].map(([path, some]) => problemOf(node, path, some));
	}

	/** Leaves out the sectors that another storage node lists. */
	#heldNowhereElse(miner: ActorId, sectors: Bitfield): Bitfield {
		const { core } = this.#ports;
		const others = core.members('storage', miner).filter(({ self }) => !self);
		return others.reduce(
			(rest, { id }) => rest.subtract(core.holdingsOf(id, miner)?.intersect(rest) ?? Bitfield.empty),
			sectors,
		);
	}

	/** The provers fetch nothing from a node without the storage role. `role-missing` covers a miner that has no other. */
	#missingRoleProblems(miners: readonly ActorId[]): readonly Problem[] {
		const { core } = this.#ports;
		const node = core.nameOf(core.self);
		const harmed = miners
			.filter((miner) => core.members('storage', miner).length > 0)
			.filter((miner) => this.#heldNowhereElse(miner, heldIn((this.#scans.get(miner) as Holdings).pages)).size > 0);
		if (harmed.length === 0) return [];
		const facts = {
			reason: `${node} has sectors that no storage node has, but the roster does not give it the storage role.`,
			advice: `Add the role with \`poster-node roster set ${node} --add-roles storage --add-miners ${harmed.map(minerAddress).join()}\`. If the mesh does not need these sectors, remove [storage] on ${node} and restart it.`,
			node,
		};
		return [{ code: 'storage-unavailable', subject: `sectors on ${node}`, facts, miners: harmed }];
	}

	/**
	 * Decides whether the sectors that left a path are lost. They are not if they have moved to another path or node, or
	 * if the operator has removed the path from the config. The others may simply have expired, which only the chain
	 * could tell. They count as lost in two cases:
	 * - Many have left: `VANISHED_SECTORS`, or, from two on, as many as the node still holds of the miner.
	 * - Only the replica or only the cache is gone. A sector that is removed on purpose loses both.
	 *
	 * Otherwise they are forgotten after `VANISHED_EPOCHS`.
	 */
	async #findLosses({ miner, path }: Vanished, signal: AbortSignal): Promise<readonly Loss[]> {
		const { clock, core, vanished, replicas, caches } = this.#ports;
		// A scan or `forget` may have changed the entry since the round began.
		const current = (): Vanished | undefined => vanished.list().find((one) => one.miner === miner && one.path === path);
		const entry = current();
		if (entry === undefined) return [];
		const { paths, pages, problems } = this.#scans.get(miner) as Holdings;
		const isPathConfigured = path === null || (paths?.some((one) => one.path === path) ?? true);
		const stillMissing = isPathConfigured ? entry.sectors.subtract(heldIn(pages)) : Bitfield.empty;
		const sectors = this.#heldNowhereElse(miner, stillMissing);
		vanished.set({ ...entry, sectors });
		if (sectors.size === 0) return [];

		const manySectors = Math.min(VANISHED_SECTORS, Math.max(2, heldIn(pages).size));
		if (sectors.size >= manySectors) {
			const forbidden = problems.find(({ cause }) => cause === 'denied');
			const loss = { miner, path, sectors, cause: 'the replica or the cache is gone', forbidden };
			return [await this.#checkPermission(loss, signal)];
		}

		const withReplica = path === null ? Bitfield.empty : (await replicas(miner, path, signal))?.intersect(sectors);
		// The path cannot be listed, so nothing is reported or forgotten.
		if (withReplica === undefined) return [];
		if (withReplica.size > 0)
			return [await this.#checkPermission({ miner, path, sectors: withReplica, cause: 'the cache is gone' }, signal)];
		const withCache = path === null ? Bitfield.empty : await caches(miner, path, sectors, signal);
		if (withCache.size > 0) return [{ miner, path, sectors: withCache, cause: 'the replica is gone' }];

		const isOld = clock.wallMs() - entry.sinceWallMs > VANISHED_EPOCHS * core.longEpochMs();
		if (isOld && current()?.sectors === sectors) vanished.set({ ...entry, sectors: Bitfield.empty });
		return [];
	}

	/**
	 * A sector also drops out of the scan if the node may not read its cache. Reading one of them tells that case apart.
	 */
	async #checkPermission(loss: Loss, signal: AbortSignal): Promise<Loss> {
		const read = await this.#ports.own?.read(loss.miner, loss.sectors.bounds[0] as number, signal).catch(expected);
		return read && 'damage' in read && isDenied(read.damage)
			? { ...loss, cause: safeText(read.damage), isDenied: true }
			: loss;
	}

	/** Reads `count` random sectors and those that failed before, and returns the damaged ones. */
	async #sample(miner: ActorId, count: number, signal: AbortSignal): Promise<readonly Loss[]> {
		const { own, source, random } = this.#ports;
		const { pages, paths, problems } = this.#scans.get(miner) as Holdings;
		const held = heldIn(pages);
		const damaged = new Map([...(this.#damaged.get(miner) ?? [])].filter(([sector]) => held.has(sector)));
		const fresh = randomSectors(random, held, damaged.size < limits.sectorsNamed ? count : 0);
		for (const sector of fresh.union(Bitfield.of(damaged.keys()))) {
			const read = await own?.read(miner, sector, signal).catch(expected);
			if (read === undefined || read instanceof Error) continue;
			if ('damage' in read) damaged.set(sector, safeText(read.damage));
			else damaged.delete(sector);
		}
		this.#damaged.set(miner, damaged);
		return [...damaged].flatMap(([sector, cause]) => {
			const path = paths?.[source.folderOf(miner, sectorNumber(sector)) ?? -1]?.path ?? null;
			// A path that is down has its own alarm, and its I/O errors say nothing about the files.
			if (isIoError(cause) && problems.some((one) => one.path === path && one.kind === 'unavailable')) return [];
			return { miner, path, sectors: Bitfield.of([sector]), cause, isDenied: isDenied(cause) };
		});
	}
}

function problemOf(node: string, path: string | null, losses: readonly Loss[]): Problem {
	const { miner, sectors, cause } = losses[0] as Loss;
	const count = losses.reduce((sum, loss) => sum + loss.sectors.size, 0);
	const first = rangesText(Iterator.from(sectors).take(limits.sectorsNamed).toArray(), sectors.size);
	const facts = {
		reason: `${countOf(count, 'sector')} that ${node} held${path === null ? '' : ` on ${path}`} cannot be proven. For ${minerAddress(miner)} (${first}): ${cause}.`,
		advice: adviceFor(node, losses[0] as Loss),
		miner: [...new Set(losses.map((loss) => minerAddress(loss.miner)))].join(),
		node,
		count,
		...(path !== null && { path }),
	};
	return { code: 'storage-unavailable', subject: `sectors on ${path ?? node}`, facts };
}

function adviceFor(node: string, { path, cause, isDenied, forbidden }: Loss): string {
	if (isDenied && path !== null) return permissionAdvice(node, path, cause);
	if (forbidden !== undefined) return permissionAdvice(node, forbidden.path, forbidden.reason);
	if (isIoError(cause) && path !== null) return ioErrorAdvice(node, path);
	return `Restore the files from a backup. If the mesh has a chain node, \`poster-node sectors repair\` can rebuild a cache. ${LAST_RESORT} only if the chain shows the sectors as expired or terminated, remove what is left of their files, and run \`poster-node sectors forget\` on ${node}.`;
}
