/**
 * Compares a miner's live sectors with their copies. It counts the sectors that have one usable copy or none, and
 * groups those at risk by the place where they were last seen.
 *
 * Invariant: if the miner has storage nodes, a sector that needs a proof and has no usable copy either counts as
 * arriving or belongs to exactly one `Risk`.
 *
 * Example: sectors 1 to 3 are only on a:/disk1, which becomes unavailable. Sector 3 is already faulty and needs no
 * proof. The deadline has `noHolder` 3 and `atRisk` 2, and there is one risk: sectors 1 and 2 at a:/disk1.
 */

import { Bitfield } from '../../../../../domain/bitfield.ts';
import { needsProof, type PartitionState } from '../../../../../domain/chain/chain.ts';
import { chunksOf } from '../../../../../domain/collections/chunks.ts';
import { inTurns } from '../../../../../domain/collections/turns.ts';
import { limits } from '../../../../../domain/limits.ts';
import type { Clock } from '../../../../../ports/clock.ts';
import { ownTurn } from '../../../../base/runtime/own-turn.ts';
import { forEachRun } from '../../../../proving/storage/pages.ts';
import type { Coverage, DeadlineSummary, MinerState, PathSummary } from '../api.ts';
import { type Arrivals, AWAITED_SECTORS, type DueSector } from './arrivals.ts';
import { type Copies, type Copy, copyAt, LAST_COPY, NONE, type Place, SEVERAL } from './copies.ts';
import type { CopyMachines, MachineSet } from './copy-machines.ts';
import { forEachLive, type Visit } from './live-sectors.ts';
import { LOSS_SECTORS, type Loss } from './loss-records.ts';
import { SAMPLE_SECTORS } from './view-checks.ts';

/** Sectors that are due to be proven, have no usable copy, and were last seen in one place. */
export interface Risk {
	/** Null if no node has ever listed the sectors. The path is null if they are at risk because the node is down. */
	readonly place: Place | null;
	count: number;
	/** The first `limits.sectorsNamed` sectors that were found, for the alarm's text. */
	readonly first: number[];
	readonly deadlines: Set<number>;
	/** A sample of the sectors that other nodes may still read through a mount or proxy storage; see view-checks.ts. */
	viewed?: number[];
}

export interface CoverageReport {
	readonly deadlines: readonly (Coverage & Pick<DeadlineSummary, 'unreadablePartitions'>)[];
	readonly paths: readonly PathSummary[];
	readonly risks: readonly Risk[];
	/** The sectors at risk whose last usable copy is gone or damaged. */
	readonly losses: readonly Loss[];
}

/** The counts for one deadline. Those without a comment become the fields of `Coverage` with the same name. */
interface Tally {
	noHolder: number;
	oneHolder: number;
	/** The sectors without a usable copy that need a proof. Each is either arriving or at risk. */
	due: number;
	onlyProxied: number;
	/** For each storage node's inventory, the number of sectors that no other node can serve. */
	readonly soleCopies: number[];
	/** By `MachineSet`, the number of sectors that need those machines. */
	readonly byMachineSet: number[];
}

function emptyTally(inventories: Copies['inventories']): Tally {
	return { noHolder: 0, oneHolder: 0, due: 0, onlyProxied: 0, soleCopies: inventories.map(() => 0), byMachineSet: [] };
}

/** Groups the sectors at risk by the place of their last usable copy. */
class RiskGroups {
	readonly risks = new Map<Place | null, Risk>();
	/** By place, the sectors whose files are gone or damaged, as opposed to out of reach. */
	readonly #lost = new Map<Place, number[]>();
	readonly #copies: Copies;
	/** By name, the place that stands for all paths of a node that is down. */
	readonly #downNodes: ReadonlyMap<string, Place>;

	constructor(copies: Copies) {
		this.#copies = copies;
		const down = copies.inventories.filter(({ outage }) => outage !== null);
		this.#downNodes = new Map(down.map(({ member }) => [member.name, { node: member.name, path: null }]));
	}

	/** `last` is the state of the sector's last usable copy, a value of `LAST_COPY`. */
	add({ sector, deadline }: DueSector, last: number): void {
		const lastPlace = this.#copies.lastSeen(sector);
		// A node that is down is one risk, however many paths it has. But if a path had failed or lost files before that,
		// starting the node will not bring them back, so they stay a risk of their own.
		const dependsOnNode =
			lastPlace !== null && (last === LAST_COPY.intact || last === LAST_COPY.viewed || lastPlace.path === null);
		const place = dependsOnNode ? (this.#downNodes.get(lastPlace.node) ?? lastPlace) : lastPlace;
		const risk = this.risks.getOrInsertComputed(place, () => ({ place, count: 0, first: [], deadlines: new Set() }));
		if (risk.count++ < limits.sectorsNamed) risk.first.push(sector);
		risk.deadlines.add(deadline);
		if (last === LAST_COPY.viewed) {
			risk.viewed ??= [];
			if (risk.viewed.length < SAMPLE_SECTORS) risk.viewed.push(sector);
		}
		if (lastPlace === null || last !== LAST_COPY.lost) return;
		this.#lost.getOrInsert(lastPlace, []).push(sector);
	}

	/** A large loss takes several entries. The places take turns, because the record may be cut at its end. */
	losses(): readonly Loss[] {
		const parts = [...this.#lost].flatMap(([place, all]) =>
			chunksOf(all, LOSS_SECTORS).map((part) => ({ place, part })),
		);
		return inTurns(parts, ({ place }) => place).map(({ place, part }) => ({ ...place, sectors: Bitfield.of(part) }));
	}
}

/**
 * Visits every live sector once, and counts it in its deadline's tally. A due sector without a usable copy joins a risk
 * at once, unless it may be newly sealed and still on its way to storage. `Arrivals` decides about those at the end.
 */
export async function measureCoverage(
	clock: Clock,
	state: MinerState,
	copies: Copies,
	arrivals: Arrivals,
): Promise<CoverageReport> {
	const { inventories, machines } = copies;
	const tallies = state.deadlines.map(() => emptyTally(inventories));
	const groups = new RiskGroups(copies);
	/** The sectors whose files may be on their way. New sectors have high numbers, so the last ones are kept. */
	const candidates: DueSector[] = [];
	const unusable = new Map<PartitionState, number>();
	const visit: Visit = (sector, deadline, partition, page, offset) => {
		// Who has a usable copy: `NONE`, `SEVERAL`, or one node's position in `inventories` plus one.
		const node = page.node[offset] as number;
		const tally = tallies[deadline] as Tally;
		if (node !== NONE) {
			arrivals.noteUsable(state, sector);
			// Proxy storage lists what the miner software has indexed, including sectors that were lost long ago. Those stay
			// faulty and need no proof, so only due sectors count as depending on the proxy.
			if (page.direct[offset] === 0 && needsProof(partition, sector)) tally.onlyProxied++;
			if (page.storage[offset] !== SEVERAL) tally.oneHolder++;
			if (node !== SEVERAL) tally.soleCopies[node - 1] = (tally.soleCopies[node - 1] as number) + 1;
			const needed = page.needed[offset] as MachineSet;
			tally.byMachineSet[needed] = (tally.byMachineSet[needed] ?? 0) + 1;
			return;
		}
		tally.noHolder++;
		// A miner without storage nodes has no sectors at risk here. Either the miner software reads the sectors, or
		// `role-missing` already reports the problem.
		if (inventories.length === 0) return;
		unusable.set(partition, (unusable.get(partition) ?? 0) + 1);
		if (!needsProof(partition, sector)) return;
		tally.due++;
		const last = page.last[offset] as number;
		const mayBeArriving = last === LAST_COPY.lost && arrivals.isCandidate(sector);
		if (!mayBeArriving) {
			groups.add({ sector, deadline }, last);
			return;
		}
		candidates.push({ sector, deadline });
		if (candidates.length > AWAITED_SECTORS) groups.add(candidates.shift() as DueSector, LAST_COPY.lost);
	};
	const pages = await forEachLive(clock, state, (page) => copies.page(page, machines), visit);
	for (const { place, viewed } of groups.risks.values())
		if (place && viewed) copies.viewChecks.setSample(place, viewed);

	const awaited = await arrivals.awaited(state, candidates);
	const arriving: number[] = [];
	for (const one of candidates) {
		if (awaited.has(one.sector)) arriving[one.deadline] = (arriving[one.deadline] ?? 0) + 1;
		else groups.add(one, LAST_COPY.lost);
	}

	const deadlines = tallies.map(({ soleCopies, byMachineSet, due, onlyProxied, ...counts }, index) => ({
		...counts,
		...(onlyProxied > 0 && { onlyProxied }),
		atRisk: due - (arriving[index] ?? 0),
		...(arriving[index] !== undefined && { arriving: arriving[index] }),
		...unreadableIn(state.deadlines[index]?.partitions ?? [], unusable),
		...lossesByMember(inventories, soleCopies, machines, byMachineSet),
	}));
	return {
		deadlines,
		paths: await countPaths(clock, copies, pages),
		risks: [...groups.risks.values()],
		losses: groups.losses(),
	};
}

/** Counts the sectors that are lost if a member's node stops, and the further ones if its whole machine is off. */
function lossesByMember(
	inventories: Copies['inventories'],
	soleCopies: readonly number[],
	machines: CopyMachines,
	byMachineSet: readonly number[],
): Pick<Coverage, 'lostWith' | 'alsoLostWithMachine'> {
	const withNode = new Map<string, number>();
	for (const [i, { member }] of inventories.entries()) if (soleCopies[i]) withNode.set(member.name, soleCopies[i]);
	const withMachine = new Map<string, number>();
	byMachineSet.forEach((count, set) => {
		for (const name of machines.namesIn(set)) withMachine.set(name, (withMachine.get(name) ?? 0) + count);
	});
	const further = [...withMachine]
		.map(([name, count]) => [name, count - (withNode.get(name) ?? 0)] as const)
		.filter(([, count]) => count > 0);
	return {
		lostWith: Object.fromEntries(withNode),
		...(further.length > 0 && { alsoLostWithMachine: Object.fromEntries(further) }),
	};
}

/** `unusable` counts each partition's live sectors without a usable copy. */
function unreadableIn(
	partitions: readonly PartitionState[],
	unusable: ReadonlyMap<PartitionState, number>,
): Pick<DeadlineSummary, 'unreadablePartitions'> {
	const indexes = partitions.flatMap((one, index) => (unusable.get(one) === one.live.size ? index : []));
	return indexes.length === 0 ? {} : { unreadablePartitions: indexes.slice(0, limits.queryItems) };
}

/**
 * Counts the miner's sectors on each path, and leaves out the paths that have none. A broken path that lists no
 * sectors of any miner is kept, because we cannot tell whose sectors it has.
 */
async function countPaths(
	clock: Clock,
	{ inventories, machines }: Copies,
	pages: readonly number[],
): Promise<readonly PathSummary[]> {
	const all: PathSummary[] = [];
	for (const inventory of inventories) {
		const counts = new Uint32Array(inventory.paths.length);
		for (const page of pages) {
			forEachRun(inventory.runs(page), (first, last, index) => {
				counts[index] = (counts[index] ?? 0) + last - first + 1;
			});
		}
		inventory.paths.forEach(({ path, problem, inUse }, index) => {
			const sectors = counts[index] as number;
			const mayHideSectors = problem !== null && !inUse;
			const standsForNode = path === null && counts.length === 1;
			const isShown = sectors > 0 || mayHideSectors || standsForNode;
			if (!isShown) return;
			const servedBy = machines.serverOf(inventory, index);
			all.push({ ...(copyAt(inventory, index) as Copy), sectors, ...(servedBy && { servedBy }) });
		});
		await ownTurn(clock);
	}
	return all;
}
