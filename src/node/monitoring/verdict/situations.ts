/**
 * Collects this node's observations into a `Situation`, from which the verdicts and the plans are computed. It reads
 * only memory, so a hung peer or full node cannot delay a verdict.
 *
 * This file decides nothing. It connects each field to its source, and path/situation.ts says what the fields mean.
 */

import { minerAddress } from '../../../codec/chain/address.ts';
import type { StoredResult } from '../../../core/api.ts';
import { percentile } from '../../../core/slots/index.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { hasSender, minerIds } from '../../../domain/roster.ts';
import type { Needs } from '../../base/node-base.ts';
import { setupsIn } from '../../programs/common/setup.ts';
import type { MinerModes } from '../../proving/modes/miner-modes.ts';
import { ANSWERED } from '../../proving/requests/answered.ts';
import type { Incident } from '../alarms/incident.ts';
import type { History } from '../observations/history/history.ts';
import { meshIsSlower } from '../observations/history/mesh-lead.ts';
import { gatherMs } from '../observations/history/row.ts';
import type { MemberDirectory } from '../observations/members/members.ts';
import { rescueMeansIn } from '../observations/members/rescue-means.ts';
import { usualMargin } from '../observations/miner-software/deadlines/usual-time.ts';
import { probedMachines } from '../observations/miner-software/probes/machines.ts';
import { outageOf } from '../observations/miner-software/probes/outages.ts';
import { passedProbesIn } from '../observations/miner-software/probes/probe-results.ts';
import { skipsConcerning } from '../observations/miner-software/skips/skipped-stores.ts';
import { EVIDENCE, outcomesFor } from '../observations/rehearsal/evidence.ts';
import type { Health } from '../observations/sectors/api.ts';
import { memoize } from './path/memoize.ts';
import type { Situation } from './path/situation.ts';

/** How long plans reuse the usual time to fetch vanilla proofs, which takes a pass over the history. */
const PLAN_GATHER_MS = 60_000;

/** What this node knows about the mesh and its miners. All of it is in memory. */
export interface Observers {
	readonly members: MemberDirectory;
	readonly health: Pick<Health, 'summaries'>;
	readonly history: History;
	readonly modes: MinerModes;
}

export type Situations = (incidents: readonly Incident[]) => Situation;

/**
 * Returns a function that takes a snapshot. Verdicts take one after every change, so the two answers that need a search
 * of the history are cached across snapshots.
 */
export function situations(
	{ clock, roster, core, values }: Needs<'clock' | 'roster' | 'core' | 'values'>,
	{ members, health, history, modes }: Observers,
): Situations {
	const usualGatherMs = cachedGatherMs({ clock }, history);
	const usualMarginsOf = cachedMargins({ core }, history);
	const isMeshSlower = meshIsSlower({ core }, history);
	return (incidents) => {
		const settings = new Map(roster().miners.map((entry) => [entry.miner, modes.of(entry)]));
		const summaries = health.summaries();
		const memberList = members.list();
		return {
			epoch: core.epoch(),
			epochMs: core.longEpochMs(),
			wallMs: clock.wallMs(),
			members: memberList,
			incidents,
			miners: minerIds(roster()),
			summaries,

			// Who sends each miner's proofs, and with which key.
			modeOf: (miner) => settings.get(miner)?.mode ?? 'active',
			standbyEpochs: (miner) => {
				const setting = settings.get(miner);
				return setting?.mode === 'standby' ? setting.beforeCloseEpochs : undefined;
			},
			hasSender: (miner) => roster().miners.some((entry) => entry.miner === miner && hasSender(entry)),
			isBorrowed: (miner) => roster().miners.some((entry) => entry.miner === miner && modes.of(entry).borrowed),
			rescueMeansOf: rescueMeansIn(values),

			// What the members have seen of the miner software.
			setupOf: setupsIn(values),
			oldWindowPost: memoize((miner) => modes.oldWindowPost(miner).state),
			hasPassedProbe: passedProbesIn(values),
			probedMachines: memoize((miner) => probedMachines(values, memberList, miner)),
			skippedSectors: (miner) => outageOf(values, miner)?.count ?? 0,
			hasSkipped: (miner) => skipsConcerning(values, members, miner).length > 0,
			usualMargin: usualMarginsOf(summaries),

			// What the mesh has proven and rehearsed, and how fast it is.
			isMeshSlower,
			gatherMs: usualGatherMs(),
			proofsMade: proofCounter({ core }),
			requestsAnswered: (miner, close) => countAnswered({ core, values }, miner, close),
			outcomes: rehearsalOutcomes({ values }),
		};
	};
}

/** The median time to fetch a partition's vanilla proofs. */
function cachedGatherMs({ clock }: Needs<'clock'>, history: History): () => number {
	let cached = { ms: 0, untilMs: -Infinity };
	return () => {
		if (clock.now() >= cached.untilMs) {
			const times = history.report({ limit: limits.historyPage }).rows.flatMap((row) => gatherMs(row) ?? []);
			cached = { ms: percentile(times, 50), untilMs: clock.now() + PLAN_GATHER_MS };
		}
		return cached.ms;
	};
}

/** The snapshots of one epoch share the margins that they have computed (usual-time.ts). */
function cachedMargins(
	{ core }: Needs<'core'>,
	history: History,
): (summaries: Situation['summaries']) => Situation['usualMargin'] {
	const cache = new Map<string, number | undefined>();
	let cachedEpoch = -1;
	return (summaries) => {
		if (cachedEpoch !== core.epoch()) cache.clear();
		cachedEpoch = core.epoch();
		return (miner, deadline, pace) => {
			const summary = summaries.find(({ minerId }) => minerId === miner);
			const key = `${miner}/${deadline.index}/${pace}`;
			if (summary && !cache.has(key)) cache.set(key, usualMargin(history, summary, deadline, pace));
			return cache.get(key);
		};
	};
}

/** Counts a deadline's partitions that the mesh has proven. Many snapshots never ask, so it indexes them on first use. */
function proofCounter({ core }: Needs<'core'>): Situation['proofsMade'] {
	let byDeadline: Map<string, StoredResult[]> | undefined;
	return (miner, close, filter) => {
		byDeadline ??= Map.groupBy(core.storedResults(), ({ item }) => `${item.kind}/${item.miner}/${item.close}`);
		const all = byDeadline.get(`post/${miner}/${close}`) ?? [];
		const counted = filter?.withoutSkips ? all.filter(({ result }) => result.skipped.size === 0) : all;
		return new Set(counted.map(({ item }) => item.partition)).size;
	};
}

/** Counts a deadline's partitions that the mesh has proven at the request of the miner software. */
function countAnswered({ core, values }: Needs<'core' | 'values'>, miner: ActorId, close: number): number {
	// A request names no deadline, but it has that deadline's randomness.
	const due = core.partitions().find(({ item }) => item.miner === miner && item.close === close)?.item;
	const all = values.list(ANSWERED).flatMap(({ value }) => value);
	const answers = all.filter((one) => one.miner === miner && one.randomness === due?.randomness);
	return new Set(answers.map(({ sectorRoot }) => sectorRoot)).size;
}

/** Looks up what a member has published about its rehearsal of a miner's proofs. */
function rehearsalOutcomes({ values }: Needs<'values'>): Situation['outcomes'] {
	const byKey = new Map(values.list(EVIDENCE).map(({ author, subject, value }) => [`${author}/${subject}`, value]));
	return (member, miner) => outcomesFor(minerAddress(miner), (subject) => byKey.get(`${member}/${subject}`));
}
