/**
 * Watches one miner on a chain node. Each refresh reads the miner's state, polls its storage nodes, compares the two,
 * and produces a report with a summary and alarms.
 *
 * The result of that comparison is the "coverage" (coverage.ts). A "risk" is a group of sectors that need a proof, have
 * no usable copy, and were last seen in one place. Each risk becomes one `sectors-at-risk`, whose subject names the
 * place. If there are many, some share an alarm (alarms/shared-alarms.ts).
 *
 * Invariant: a risk that a restart or a move of files could explain raises its alarm only after it has lasted
 * `RISK_DELAY_EPOCHS`. Damage to a listed copy, or an unavailable path, raises it at once.
 *
 * Example: the only storage node disconnects at epoch 100, and the summary counts its sectors as at risk. If it is
 * back at 102, there is no alarm. Otherwise `sectors-at-risk` is raised at 103.
 */

import { isDeepStrictEqual } from 'node:util';
import { Bitfield } from '../../../../domain/bitfield.ts';
import type { TipSet } from '../../../../domain/chain/chain.ts';
import type { ActorId, NodeId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import { sendsNothing } from '../../../../domain/modes/mode.ts';
import type { Chain } from '../../../../ports/chain.ts';
import { Semaphore } from '../../../../ports/semaphore.ts';
import type { Needs } from '../../../base/node-base.ts';
import { ownTurn } from '../../../base/runtime/own-turn.ts';
import {
	faultAlarm,
	isCertain,
	type MinerSectors,
	precheckAlarms,
	type ReportedAlarm,
	riskAlarm,
	riskSubject,
	unindexedAlarm,
} from './alarms/sector-alarms.ts';
import { shareAlarms } from './alarms/shared-alarms.ts';
import type { Health, MinerState, MinerSummary } from './api.ts';
import { type Faults, FaultWatch } from './chain/fault-watch.ts';
import { MinerReader } from './chain/miner-reader.ts';
import type { PrecheckCursors } from './checks/precheck-cursors.ts';
import { Arrivals } from './copies/arrivals.ts';
import { Copies } from './copies/copies.ts';
import { type CoverageReport, measureCoverage, type Risk } from './copies/coverage.ts';
import { LossRecords } from './copies/loss-records.ts';
import { type UnindexedRisk, unindexedRisks } from './copies/unindexed.ts';
import type { MinerMembers, Unindexed } from './members.ts';
import { summarize } from './reports/summary.ts';

/**
 * Every poll fetches the read speeds of a miner with at most `TIMED_PATHS` paths. Each further path adds
 * `SPEED_MS_PER_PATH` between two fetches.
 */
const TIMED_PATHS = 32;
const SPEED_MS_PER_PATH = 1_000;
/** An absent node or sector raises an alarm only after both have passed, so that a restart or a move raises none. */
export const RISK_DELAY_EPOCHS = 3;
const RISK_DELAY_MS = 3_000;

export interface WatchPorts extends Needs<'queries' | 'clock' | 'log' | 'values'> {
	readonly chain: Chain;
	readonly members: MinerMembers;
	readonly cursors: PrecheckCursors;
	/** By miner: the alarm about the skips of its software, which monitoring/standby/start.ts keeps up to date. */
	readonly skipAlarms?: ReadonlyMap<ActorId, ReportedAlarm>;
	/** Aborts at shutdown. */
	readonly signal: AbortSignal;
}

export interface MinerReport {
	readonly state: MinerState;
	readonly summary: MinerSummary;
	readonly alarms: readonly ReportedAlarm[];
}

/** The number of live sectors with at least two usable copies. */
const redundantSectors = ({ live, oneHolder, noHolder }: MinerSummary): number => live - oneHolder - noHolder;

export class MinerWatch {
	/** Where the miner's sectors are stored. Each refresh updates it. */
	readonly copies = new Copies();
	/** The result of the last refresh that succeeded. */
	report: MinerReport | undefined;
	/**
	 * The last epoch at which sectors lost their second copy or a node began to report an unfinished listing, or -1.
	 * Only a read shows whether the remaining copy is intact and whether the path hangs. So the pre-check repeats the
	 * next deadlines if it last checked them before this epoch.
	 */
	recheckEpoch = -1;
	readonly #ports: WatchPorts;
	readonly #reader: MinerReader;
	/** Keeps the places of lost files across a restart of this node. */
	readonly #records: LossRecords;
	readonly #faults: FaultWatch;
	/** Tells newly sealed sectors, whose files are still on their way to storage, from lost ones. */
	readonly #arrivals: Arrivals;
	/** Polls and queries both refresh, and the calls of `MinerReader.read` must not overlap. */
	readonly #lock = new Semaphore(1);
	/** Measuring visits every live sector, so the result is kept until sectors or copies change, or `Arrivals` is due. */
	#coverage: CoverageReport | undefined;
	/**
	 * The sectors that the miner software will skip, because its own index lacks them. They are cached until the coverage
	 * or that index changes.
	 */
	#unindexedCache: { readonly unindexed: Unindexed; readonly risks: readonly UnindexedRisk[] } | undefined;
	/** When each current risk was first seen, by alarm subject, oldest first. An entry is removed when its risk ends. */
	readonly #riskSince = new Map<string, number>();
	/** The subjects of the risks that an alarm counts. */
	#raisedRisks = new Set<string>();
	/** The storage nodes that were still listing a path at the last refresh, and when each was first seen to do so. */
	#listingSince = new Map<NodeId, number>();
	/** When a refresh last asked for the read speeds. */
	#speedsFetchedAt = Number.NEGATIVE_INFINITY;
	/** The sectors for `checkUnlisted`: the one that each alarm explains, if no node lists it. Each refresh replaces them. */
	#unlisted = Bitfield.empty;
	/** When `checkUnlisted` last started a check. */
	#unlistedCheckedAt = Number.NEGATIVE_INFINITY;
	/** The live sectors of the other miners that this node follows. */
	readonly #otherLiveSectors: () => number;

	constructor(ports: WatchPorts, miner: ActorId, otherLiveSectors: () => number) {
		this.#otherLiveSectors = otherLiveSectors;
		this.#ports = ports;
		this.#reader = new MinerReader(ports.chain, miner);
		this.#records = new LossRecords(ports, ports.members.self, miner);
		this.#faults = new FaultWatch(ports.chain);
		this.#arrivals = new Arrivals(ports.chain, this.copies);
	}

	/** With `fresh`, it reads every deadline and asks every storage node, even if nothing seems to have changed. */
	async refresh(head: TipSet, fresh: boolean): Promise<MinerReport> {
		const { clock, queries, members, cursors, signal } = this.#ports;
		const release = await this.#lock.acquire(signal);
		try {
			// Read the sectors from the chain, and their copies from the storage nodes.
			const state = await this.#reader.read(head, fresh);
			const areSpeedsDue = this.#areSpeedsDue();
			const request = { miner: state.miner, speeds: areSpeedsDue, fresh };
			const storageNodes = members.storage(state.miner);
			const copiesChanged = await this.copies.poll(queries, request, storageNodes, members.machines(), signal);

			// Compare the two. The reader keeps a deadline's `partitions` object while nothing in it changes.
			const sectorsChanged = state.deadlines.some(
				({ partitions }, i) => partitions !== this.report?.state.deadlines[i]?.partitions,
			);
			const hasChanged = copiesChanged || sectorsChanged;
			if (this.#coverage === undefined || hasChanged || head.height >= this.#arrivals.nextUpdateEpoch)
				this.#coverage = await this.#measure(state);
			const faults = await this.#faults.read(state, sectorsChanged);
			// Gaps in the miner software's index matter only while the software, and not the mesh, sends the proofs.
			const unindexed = sendsNothing(members.mode(state.miner)) ? await this.#findUnindexed(state) : [];

			// All miners get their answers together, and each report takes time for every storage node and every risk.
			await ownTurn(clock);
			const unchangedPaths = areSpeedsDue || hasChanged ? undefined : this.report?.summary.paths;
			const paths = unchangedPaths ?? this.copies.withSpeeds(this.#coverage.paths);
			const precheck = cursors.coverage(state);
			const extras = {
				...(precheck && { precheck }),
				...(state.power !== undefined && { qualityAdjustedBytes: Number(state.power) }),
			};
			const summary = summarize(state, { ...this.#coverage, paths }, extras);

			const hasNewListing = this.#noteListings();
			const hasLostMirror = redundantSectors(summary) < redundantSectors(this.report?.summary ?? summary);
			if (hasNewListing || hasLostMirror) this.recheckEpoch = head.height;
			this.report = { state, summary, alarms: this.#alarms(state, summary, this.#coverage, faults, unindexed) };
			return this.report;
		} finally {
			release();
		}
	}

	/**
	 * A node does not list a sector whose cache it cannot read, so the files look as if they were gone. This checks one
	 * sector of each such risk to learn the real cause, which decides the alarm's advice.
	 */
	async checkUnlisted(health: Pick<Health, 'check'>, miner: ActorId): Promise<void> {
		const { clock, members, signal } = this.#ports;
		if (this.#unlisted.size === 0) {
			this.copies.unlisted = new Map();
			return;
		}
		if (clock.now() - this.#unlistedCheckedAt < RISK_DELAY_EPOCHS * members.epochMs()) return;
		this.#unlistedCheckedAt = clock.now();
		const { problems } = await health.check(miner, this.#unlisted, { signal });
		const unreadable = problems.filter(({ cause }) => cause === 'unreadable');
		this.copies.unlisted = new Map(unreadable.map((problem) => [problem.sector, problem]));
	}

	/** Finds out whether other members can still read the disks that their own storage node cannot serve. */
	async checkViews(health: Pick<Health, 'check'>, miner: ActorId): Promise<void> {
		const { clock, members, signal } = this.#ports;
		const read = async (sectors: Bitfield): Promise<Bitfield> => (await health.check(miner, sectors, { signal })).good;
		await this.copies.viewChecks.check(clock.now(), RISK_DELAY_EPOCHS * members.epochMs(), read);
	}

	/** Tells `copies` where the files were that went missing before this node started. */
	#restoreLosses(state: MinerState): void {
		for (const { sectors, ...place } of this.#records.lostFiles()) {
			for (const { live } of state.deadlines.flatMap(({ partitions }) => partitions))
				for (const sector of live.intersect(sectors)) this.copies.restore(sector, place);
		}
	}

	async #measure(state: MinerState): Promise<CoverageReport> {
		if (this.#coverage === undefined) this.#restoreLosses(state);
		const coverage = await measureCoverage(this.#ports.clock, state, this.copies, this.#arrivals);
		this.#records.setLostFiles(coverage.losses);
		this.#unindexedCache = undefined;
		return coverage;
	}

	async #findUnindexed(state: MinerState): Promise<readonly UnindexedRisk[]> {
		const { clock, members } = this.#ports;
		const unindexed = members.unindexed(state.miner);
		if (this.#unindexedCache === undefined || !isDeepStrictEqual(this.#unindexedCache.unindexed, unindexed))
			this.#unindexedCache = { unindexed, risks: await unindexedRisks(clock, state, this.copies, unindexed) };
		return this.#unindexedCache.risks;
	}

	/** Returns true if a node has begun a listing: a scan of a storage path for the sectors on it. */
	#noteListings(): boolean {
		const before = this.#listingSince;
		const now = this.#ports.clock.now();
		const ids = this.copies.inventories.filter(({ isListing }) => isListing).map(({ member }) => member.id);
		this.#listingSince = new Map(ids.map((id) => [id, before.get(id) ?? now]));
		return ids.some((id) => !before.has(id));
	}

	/**
	 * Speeds change with every read, and each change sends the whole list of paths to every member. So the more paths a
	 * miner has, the less often their speeds are fetched.
	 */
	#areSpeedsDue(): boolean {
		const now = this.#ports.clock.now();
		const paths = this.#coverage?.paths.length ?? 0;
		if (now - this.#speedsFetchedAt < (paths - TIMED_PATHS) * SPEED_MS_PER_PATH) return false;
		this.#speedsFetchedAt = now;
		return true;
	}

	#alarms(
		state: MinerState,
		summary: MinerSummary,
		{ risks }: CoverageReport,
		faults: Faults,
		unindexed: readonly UnindexedRisk[],
	): readonly ReportedAlarm[] {
		const { members, skipAlarms } = this.#ports;
		const skipAlarm = skipAlarms?.get(state.miner);
		const isPartial = this.#unindexedCache?.unindexed.sectors.runCount === limits.unindexedRuns;
		const situation = {
			summary,
			copies: this.copies,
			softwarePaths: members.softwarePaths(state.miner),
			mode: members.mode(state.miner),
			epochMs: members.epochMs(),
		};
		return [
			...this.#riskAlarms(situation, risks),
			...shareAlarms(summary.miner, members.miners().length, unindexed).map((risk) =>
				unindexedAlarm(situation, risk, isPartial),
			),
			...(skipAlarm ? [skipAlarm] : []),
			...(summary.faulty > 0 ? [faultAlarm(situation, state, faults)] : []),
			...precheckAlarms(situation, summary.live + this.#otherLiveSectors()),
		];
	}

	/** Returns the current risks by alarm subject, and brings `#riskSince` up to date. Larger new risks enter it first. */
	#trackRisks(situation: MinerSectors, risks: readonly Risk[], now: number): Map<string, Risk> {
		// The first listing of a large path takes minutes, and until then no node lists its sectors. So the alarm for
		// sectors that were never seen waits for the listing, unless it is already raised.
		const isListing = this.#listingSince.values().some((since) => now - since < limits.pathListingMs);
		const bySubject = new Map(
			risks.toSorted((a, b) => b.count - a.count).map((risk) => [riskSubject(situation, risk.place), risk]),
		);
		const neverSeenSubject = riskSubject(situation, null);
		if (isListing && !this.#raisedRisks.has(neverSeenSubject)) bySubject.delete(neverSeenSubject);
		for (const subject of this.#riskSince.keys()) if (!bySubject.has(subject)) this.#riskSince.delete(subject);
		for (const subject of bySubject.keys()) if (!this.#riskSince.has(subject)) this.#riskSince.set(subject, now);
		return bySubject;
	}

	/** Decides which risks raise an alarm now. It also chooses the sectors for `checkUnlisted`. */
	#riskAlarms(situation: MinerSectors, risks: readonly Risk[]): readonly ReportedAlarm[] {
		const { clock, members } = this.#ports;
		const now = clock.now();
		const bySubject = this.#trackRisks(situation, risks, now);
		const delayMs = Math.max(RISK_DELAY_MS, RISK_DELAY_EPOCHS * situation.epochMs);
		const riskOf = (subject: string): Risk => bySubject.get(subject) as Risk;
		const raised = [...this.#riskSince].filter(
			([subject, since]) =>
				this.#raisedRisks.has(subject) || now - since >= delayMs || isCertain(situation, riskOf(subject)),
		);
		this.#raisedRisks = new Set(raised.map(([subject]) => subject));
		const oldestFirst = [...this.#riskSince.keys()].map(riskOf);
		const share = (isRaised?: (risk: Risk) => boolean): Risk[] =>
			shareAlarms(situation.summary.miner, members.miners().length, oldestFirst, isRaised);

		// The risks that still wait are checked too, so that their alarm has the right advice from the start.
		const firstSectors = share().map(({ first }) => Math.min(...first));
		this.#unlisted = Bitfield.of(firstSectors.filter((sector) => this.copies.listed(sector).length === 0));
		const alarmed = share(({ place }) => this.#raisedRisks.has(riskSubject(situation, place)));
		return alarmed.map((risk) => riskAlarm(situation, risk));
	}
}
