/** A chain node's reports on the miners, made by the product's own coverage code from scripted disks. */

import { Bitfield } from '../../../src/domain/bitfield.ts';
import { Copies } from '../../../src/node/monitoring/health/copies.ts';
import { measureCoverage } from '../../../src/node/monitoring/health/coverage.ts';
import { faultAlarm, riskAlarm } from '../../../src/node/monitoring/health/sector-alarms.ts';
import { summarize } from '../../../src/node/monitoring/health/summary.ts';
import { partition } from '../../support/health-world.ts';
import { systemClock } from '../../support/system-clock.ts';
import { EPOCH_MS, SECTORS } from './checks.ts';
import { Damage } from './faults.ts';
import { MINERS, pathOf } from './meshes.ts';

/** Each miner has one partition, in this deadline. It closes long after every fault has shown. */
export const DEADLINE = 1;
export const CLOSE = 180;
const PERIOD = 2880;

const reports = new Map();

/** `seen` has the faults that the chain node knows of. `hasMissed` makes every sector faulty. */
export function reportOf(seen: Damage, miner: number, hasMissed: boolean) {
	const disksWith = (damage) =>
		seen.mesh.stores.map((name) => ({
			name,
			outage: damage.has(name, 'member') ? 'the node is not connected' : null,
			lost: MINERS.filter((one) => damage.hits('path', name, one)),
		}));
	// The chain node remembers which copy it lost last.
	const states = [new Damage(seen.mesh, seen.faults.slice(0, -1)), seen].map(disksWith);
	const key = JSON.stringify([states, miner, hasMissed]);
	if (!reports.has(key)) reports.set(key, measure(states, miner, hasMissed));
	return reports.get(key);
}

async function measure(states, miner: number, hasMissed: boolean) {
	const sectors = Array.from({ length: SECTORS }, (_, sector) => sector);
	const deadlines = [0, 1].map((index) => {
		const open = CLOSE - 60 * (DEADLINE - index + 1) + (hasMissed ? PERIOD : 0);
		const partitions = index === DEADLINE ? [partition(sectors, hasMissed ? sectors : [])] : [];
		return {
			index,
			faultCutoff: open - 70,
			challenge: open - 20,
			open,
			close: open + 60,
			partitions,
			proven: Bitfield.empty,
		};
	});
	const info = { sectorSize: 2 ** 35, windowPoStProofType: 13, partitionSectors: 2349 };
	const current = { index: 0, periodStart: 0, provingPeriod: PERIOD };
	const state = { miner, head: { height: 0 }, info, current, deadlines };
	const copies = new Copies();
	const inventoriesOf = (disks) =>
		disks.map(({ name, outage, lost }) => ({
			member: { name },
			outage,
			failed: [],
			paths: MINERS.map((one) => ({
				path: pathOf(name, one),
				id: null,
				problem: lost.includes(one) ? 'not mounted' : null,
			})),
			runs: () => Uint16Array.of(0, SECTORS - 1, MINERS.indexOf(miner)),
		}));
	const coverageOf = (disks) =>
		measureCoverage(systemClock, state, Object.assign(copies, { inventories: inventoriesOf(disks) }));
	await coverageOf(states[0]);
	const coverage = await coverageOf(states[1]);
	const situation = { summary: summarize(state, coverage, {}), copies, lotusPaths: [], epochMs: EPOCH_MS };
	const faulty = hasMissed ? [{ ...faultAlarm(situation, state), isCertain: true }] : [];
	return {
		summary: situation.summary,
		alarms: [...coverage.risks.map((risk) => riskAlarm(situation, risk)), ...faulty],
	};
}
