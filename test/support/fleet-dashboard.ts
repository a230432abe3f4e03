/** The dashboard of the fleet in fleet-situation.ts, with a real listener and a real history. */
import { History } from '../../src/node/monitoring/observations/history/history.ts';
import { serveDashboard } from '../../src/node/operations/dashboard/server.ts';
import { fleetSituation } from './fleet-situation.ts';
import { historyRow } from './operations.ts';
import { silentLog } from './silent-log.ts';
import { systemClock } from './system-clock.ts';
import { host } from './system-host.ts';

export const NOW_MS = Date.UTC(2026, 2, 4, 11, 30);
export const HOUR_MS = 3_600_000;

/** A partition of the miner's deadline that closed `ago` deadlines before now, which is epoch 0. */
export function pastRow(miner, ago, change = {}) {
	const place = { miner, deadline: 47 - ((ago - 1) % 48), close: -60 * ago, wallMs: NOW_MS - (ago * HOUR_MS) / 2 };
	return historyRow(ago, { ...place, marginMs: 1_200_000 + (ago % 7) * 30_000, ...change });
}

/** Every deadline of the last `days` has landed. The page shows a change to the fleet after `update`. */
export async function serveFleet(folder, days) {
	const fleet = fleetSituation();
	const { situation, modes, settle } = fleet;
	const { summaries, members } = situation;
	const clock = { ...systemClock, wallMs: () => NOW_MS };
	const history = new History(undefined, clock);
	for (let ago = 48 * days; ago > 0; ago--) for (const { miner } of summaries) history.add(pastRow(miner, ago));
	const details = { slotsInUse: 0, proofTimes: [], version: '1.0.0', cpu: { cores: 64 }, memoryBytes: 2 ** 38 };
	const claims = [];
	const blocks = {
		sinceWallMs: NOW_MS - 60 * HOUR_MS,
		untilWallMs: NOW_MS,
		miners: [],
		requests: 0,
		rows: [],
		blocks: [],
	};
	let verdicts = settle();
	const dashboard = await serveDashboard({
		...host,
		folder,
		clock,
		core: { epoch: () => 0, longEpochMs: () => 30_000 },
		log: silentLog,
		reports: () => ({
			claims: { node: 'chain-0', network: 'testing', epoch: 0, epochMs: 30_000, claims },
			alerts: { incidents: situation.incidents, verdicts, notifiers: [] },
			miners: summaries,
			funds: [],
			takeovers: new Map(),
			nodes: members.map((one) => ({ ...details, ...one })),
			members,
			modes,
			epochAgeMs: 0,
			recorded: () => undefined,
		}),
		summaries: () => summaries,
		history,
		blocks: () => blocks,
	});
	const update = () => {
		verdicts = settle();
	};
	return { ...fleet, dashboard, history, claims, blocks, update };
}
