/**
 * Collects this node's observations into a `Situation`, from which the verdicts and the plans are computed. It reads
 * only memory, so a hung peer or full node cannot delay a verdict.
 */

import { minerAddress } from '../../../codec/chain/address.ts';
import type { StoredResult } from '../../../core/api.ts';
import { percentile } from '../../../core/slots/index.ts';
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
import { EVIDENCE } from '../observations/rehearsal/evidence.ts';
import type { Health } from '../observations/sectors/api.ts';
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

/** Returns a function that takes a snapshot. */
export function situations(
	{ clock, roster, core, values }: Needs<'clock' | 'roster' | 'core' | 'values'>,
	{ members, health, history, modes }: Observers,
): Situations {
	// The median time to fetch a partition's vanilla proofs. It is computed again after `untilMs`.
	let gather = { ms: 0, untilMs: -Infinity };
	// Each takes a search of the history, and every verdict asks for them. So they are kept until the epoch ends.
	let margins = { epoch: -1, cache: new Map<string, number | undefined>() };
	const isMeshSlower = meshIsSlower({ core }, history);
	return (incidents) => {
		if (clock.now() >= gather.untilMs) {
			const times = history.report({ limit: limits.historyPage }).rows.flatMap((row) => gatherMs(row) ?? []);
			gather = { ms: percentile(times, 50), untilMs: clock.now() + PLAN_GATHER_MS };
		}
		if (margins.epoch !== core.epoch()) margins = { epoch: core.epoch(), cache: new Map() };
		const modeOf = new Map(roster().miners.map((entry) => [entry.miner, modes.of(entry)]));
		// By kind, miner and close. It is filled on first use, because many snapshots never need it.
		let storedProofs: Map<string, StoredResult[]> | undefined;
		const evidenceByAddress = Map.groupBy(values.list(EVIDENCE), ({ subject }) => subject);
		const evidence = new Map(
			minerIds(roster()).map((miner) => [
				miner,
				new Map(evidenceByAddress.get(minerAddress(miner))?.map(({ author, value }) => [author, value])),
			]),
		);
		const summaries = health.summaries();
		const memberList = members.list();
		return {
			epoch: core.epoch(),
			epochMs: core.longEpochMs(),
			wallMs: clock.wallMs(),
			members: memberList,
			incidents,
			miners: minerIds(roster()),
			modeOf: (miner) => modeOf.get(miner)?.mode ?? 'active',
			standbyEpochs: (miner) => {
				const setting = modeOf.get(miner);
				return setting?.mode === 'standby' ? setting.beforeCloseEpochs : undefined;
			},
			hasSender: (miner) => roster().miners.some((entry) => entry.miner === miner && hasSender(entry)),
			isBorrowed: (miner) => roster().miners.some((entry) => entry.miner === miner && modes.of(entry).borrowed),
			rescueMeansOf: rescueMeansIn(values),
			setupOf: setupsIn(values),
			hasPassedProbe: passedProbesIn(values),
			probedMachines: (miner) => probedMachines(values, memberList, miner),
			skippedSectors: (miner) => outageOf(values, miner)?.count ?? 0,
			hasSkipped: (miner) => skipsConcerning(values, members, miner).length > 0,
			isMeshSlower,
			summaries,
			gatherMs: gather.ms,
			proofsMade: (miner, close, filter) => {
				storedProofs ??= Map.groupBy(core.storedResults(), ({ item }) => `${item.kind}/${item.miner}/${item.close}`);
				const all = storedProofs.get(`post/${miner}/${close}`) ?? [];
				const counted = filter?.withoutSkips ? all.filter(({ result }) => result.skipped.size === 0) : all;
				return new Set(counted.map(({ item }) => item.partition)).size;
			},
			requestsAnswered: (miner, close) => {
				// A request names no deadline, but it has that deadline's randomness.
				const due = core.partitions().find(({ item }) => item.miner === miner && item.close === close)?.item;
				const all = values.list(ANSWERED).flatMap(({ value }) => value);
				const answers = all.filter((one) => one.miner === miner && one.randomness === due?.randomness);
				return new Set(answers.map(({ sectorRoot }) => sectorRoot)).size;
			},
			usualMargin: (miner, deadline, pace) => {
				const summary = summaries.find(({ minerId }) => minerId === miner);
				const key = `${miner}/${deadline.index}/${pace}`;
				if (summary && !margins.cache.has(key)) margins.cache.set(key, usualMargin(history, summary, deadline, pace));
				return margins.cache.get(key);
			},
			outcomes: (member, miner) => evidence.get(miner)?.get(member)?.outcomes ?? [],
		};
	};
}
