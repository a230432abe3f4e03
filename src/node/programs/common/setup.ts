/**
 * A setup is what the mesh has read about the program that proves a miner: its fees, senders, workers and index. Each
 * node with a record publishes its reading, and this file combines them.
 *
 * A "record" is an entry of [[miner_software]], or one that other sections of the config imply. In the comments on the
 * fields, "it" is the program.
 *
 * Invariant: a reading that lacks the config or the admin calls never hides one that has them, even if it is newer. Nor
 * does one with WindowPoSt off hide one with it on, because a miner can have a second process that only seals.
 *
 * Example: store-1 can read lotus-miner's repo, and finds a fee limit of 2 FIL. prover-1 has only the admin token,
 * and finds one other worker. `setupsIn` gives every member both facts.
 */

import { basename } from 'node:path';
import { z } from 'zod';
import { Bitfield } from '../../../domain/bitfield.ts';
import type { PartitionState } from '../../../domain/chain/chain.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { ProgramKind } from '../../../domain/program-kinds.ts';
import { minerIds } from '../../../domain/roster.ts';
import type { AdapterList } from '../../../miner-protocols/adapter-list.ts';
import { problemOf } from '../../../miner-protocols/storage/store-paths.ts';
import { type MinerSoftware, minerSoftwareOf } from '../../base/config/resolve/miner-software.ts';
import { servedMinerIds } from '../../base/config/served-miners.ts';
import { bitfield } from '../../base/messaging/fields.ts';
import type { SharedValues, ValueType } from '../../base/messaging/shared-values.ts';
import type { Needs } from '../../base/node-base.ts';
import { type WorkerList, workerListOf } from './workers.ts';

const attoFil = z.string().regex(/^\d+$/);

/** What the program can prove with if it cannot use the mesh. */
const Fallback = z.object({
	/** Its own prover is on, and can read every sector. Null if no member can read the program's config. */
	hasBuiltin: z.boolean().nullable(),
	/** Its enabled workers for this proof, apart from those of the mesh. -1 if unknown. */
	otherWorkers: z.int(),
	/** The host names of those workers. If none is left, these are the last that it had. */
	workerHosts: z.array(z.string()).exactOptional(),
});

/** A program sets only the fields that it has. */
const SharedSetup = z.object({
	window: Fallback,
	winning: Fallback,
	/** Some sectors are stored only on other machines, where its own prover does not read. */
	hasRemoteSectors: z.boolean().exactOptional(),
	/** Those sectors, while it has no WindowPoSt worker that could read them. */
	remoteSectors: bitfield(Number.MAX_SAFE_INTEGER).exactOptional(),
	/** Why its config cannot be read. */
	configError: z.string().exactOptional(),
	/** Its WindowPoSt is switched off. */
	isOff: z.boolean().exactOptional(),
	/** Its process may not have the config's setting for WindowPoSt. It is false only on evidence from that process. */
	awaitsRestart: z.boolean().exactOptional(),
	/** Its WinningPoSt is switched off, so another program mines the blocks. */
	isMiningOff: z.boolean().exactOptional(),
	/** Changes with each start of its process. */
	session: z.string().exactOptional(),
	/** The session id of a process that started with WindowPoSt off. It stays off until it restarts, despite any edit. */
	offSession: z.string().exactOptional(),
	/** Replaces `Program.startEpochs`. */
	startEpochs: z.int().exactOptional(),
	/** The limit for one message. Null if the config does not set it, or cannot be read. */
	maxFee: attoFil.nullable(),
	/** Each message reserves that whole limit. Null if the config cannot be read. */
	maximizesCap: z.boolean().nullable(),
	/** The limit per unit of gas. */
	feeCap: attoFil.exactOptional(),
	/** The only addresses from which it sends proofs. */
	senders: z.array(z.string()).exactOptional(),
	/** The control addresses that it keeps for other messages than proofs. */
	reserved: z.array(z.string()),
	/** Whether it may fall back to the miner's worker address for a proof. `usesOwner` says the same of the owner. */
	usesWorker: z.boolean(),
	usesOwner: z.boolean().exactOptional(),
	/**
	 * The sectors that the mesh's storage has, and that its index lacks or has in another store, or whose files it ignores.
	 * They need not be live.
	 */
	unindexed: bitfield(Number.MAX_SAFE_INTEGER),
	/** The ids of the program's stores that really hold those sectors. */
	undeclared: z.array(z.string()).exactOptional(),
});
export interface ProgramSetup extends z.infer<typeof SharedSetup> {
	/** Published separately (workers.ts), because a node without a record can know the workers too. */
	readonly workers?: WorkerList;
}

export const UNKNOWN_SETUP: ProgramSetup = {
	window: { hasBuiltin: null, otherWorkers: -1 },
	winning: { hasBuiltin: null, otherWorkers: -1 },
	maxFee: null,
	maximizesCap: null,
	reserved: [],
	usesWorker: true,
	unindexed: Bitfield.empty,
};

/** A storage path of a member. */
export interface MeshPath {
	/** The member's name. */
	readonly node: string;
	readonly path: string | null;
	/** The id in its sectorstore.json. */
	readonly id: string | null;
	readonly sectors: number;
	/** Null if the path can be read. */
	readonly problem: string | null;
}

/** What monitoring knows of a miner's sectors, for comparison with a program's index. */
interface MeshSectors {
	summaries(): readonly { readonly minerId: number; readonly paths: readonly MeshPath[] }[];
	state(
		miner: ActorId,
	): { readonly deadlines: readonly { readonly partitions: readonly PartitionState[] }[] } | undefined;
	stores(miner: ActorId, signal: AbortSignal): Promise<ReadonlyMap<string, Bitfield>>;
}

export type SetupPorts = Needs<
	'home' | 'settings' | 'clock' | 'log' | 'http' | 'roster' | 'core' | 'tasks' | 'values'
> & {
	readonly health: MeshSectors;
	readonly adapters: Pick<AdapterList, 'list'>;
};

export type Setups = (kind: ProgramKind, miner: ActorId) => ProgramSetup;

/** The subject is the miner's actor id. */
function valueType(kind: ProgramKind): ValueType<ProgramSetup> {
	return { name: `${kind}-setup`, schema: SharedSetup, epochs: limits.retentionEpochs, renew: true };
}

/** This node's record for each miner of the roster that the program proves. A written record replaces an implied one. */
export function recordsByMiner({ settings, roster, core }: SetupPorts, kind: ProgramKind): Map<ActorId, MinerSoftware> {
	const byMiner = new Map<ActorId, MinerSoftware>();
	for (const record of minerSoftwareOf(settings.current).filter(({ program }) => program === kind)) {
		const listed = minerIds(roster());
		for (const miner of record.miners ?? servedMinerIds(roster(), core.self))
			if (listed.includes(miner) && !byMiner.has(miner)) byMiner.set(miner, record);
	}
	return byMiner;
}

export function publishSetup(
	values: SharedValues,
	kind: ProgramKind,
	miner: ActorId,
	known: Partial<ProgramSetup>,
): void {
	values.publish(valueType(kind), String(miner), { ...UNKNOWN_SETUP, ...known });
}

/** Finds the newest reading of any member. One that could read the config comes first. */
export function setupsIn(values: Pick<SharedValues, 'list'>): Setups {
	return (kind, miner) => {
		const all = values.list(valueType(kind)).filter(({ subject }) => subject === String(miner));
		const newestFirst = all.sort((a, b) => b.epoch - a.epoch).map(({ value }) => value);
		const withError = newestFirst.find(({ configError }) => configError);
		const setup = stillOn(newestFirst) ?? newestFirst.find(hasConfig) ?? withError ?? newestFirst[0] ?? UNKNOWN_SETUP;
		const admin = hasAdminParts(setup) ? undefined : newestFirst.find(hasAdminParts);
		const combined = admin === undefined ? setup : withAdminParts(setup, admin);
		const workers = workerListOf(values, miner);
		return workers?.program === kind ? { ...combined, workers } : combined;
	};
}

/** A reading whose process has WindowPoSt on, or has not restarted since it was switched off. */
function stillOn(readings: readonly ProgramSetup[]): ProgramSetup | undefined {
	// One member's evidence that a process is off also holds for the others that read the same process.
	const isConfirmedOff = (session: string): boolean =>
		readings.some((other) => other.session === session && other.awaitsRestart === false);
	return (
		readings.find(({ isOff }) => isOff === false) ??
		readings.find(({ awaitsRestart, session }) => awaitsRestart && session !== undefined && !isConfirmedOff(session))
	);
}

/** Only an admin token shows the workers, so their count tells whether the reading had one. */
function hasAdminParts({ window }: ProgramSetup): boolean {
	return window.otherWorkers >= 0;
}

/** One member may have lotus-miner's repo, while another has the admin token that shows its workers and its index. */
function withAdminParts(setup: ProgramSetup, admin: ProgramSetup): ProgramSetup {
	const fallback = (kind: 'window' | 'winning'): ProgramSetup['window'] => ({
		...admin[kind],
		hasBuiltin: admin[kind].hasBuiltin ?? setup[kind].hasBuiltin,
	});
	return { ...admin, ...setup, window: fallback('window'), winning: fallback('winning'), unindexed: admin.unindexed };
}

/** True if the program's settings are known. Every reading that knows them sets `maximizesCap`. */
export function hasConfig({ maximizesCap }: ProgramSetup): boolean {
	return maximizesCap !== null;
}

/** The cause of unknown settings as a sentence with a leading space, or nothing. */
export function unreadText({ configError }: ProgramSetup): string {
	return configError === undefined ? '' : ` ${configError}.`;
}

/** Describes the error without quoting the file. It is logged only if it differs from the previous one, `before`. */
export function reportConfigError({ log, core }: SetupPorts, file: string, error: unknown, before?: string): string {
	const problem = problemOf(error, basename(file));
	const reason = `${file} on ${core.nameOf(core.self)} ${problem}`.slice(0, limits.errorChars);
	if (reason !== before) log.warn({ reason }, 'the config of the miner software cannot be read');
	return reason;
}

/** True if the program's own prover cannot do the work, and it is not known to have another worker. */
export function lacksFallback(setup: ProgramSetup, kind: 'window' | 'winning'): boolean {
	return setup[kind].hasBuiltin === false && setup[kind].otherWorkers <= 0;
}
