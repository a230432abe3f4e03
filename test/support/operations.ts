/** Sample members, miners and history rows. */

import { actorId, nodeId } from '../../src/domain/ids.ts';
import type { Role } from '../../src/domain/roster.ts';
import type { HistoryRow } from '../../src/node/monitoring/observations/history/row.ts';
import type { Member } from '../../src/node/monitoring/observations/members/members.ts';
import type { MinerSummary } from '../../src/node/monitoring/observations/sectors/api.ts';
import type { Situation } from '../../src/node/monitoring/verdict/path/situation.ts';
import { UNKNOWN_SETUP } from '../../src/node/programs/common/setup.ts';

export const MINUTE = 60_000;
const WINDOW_32GIB = 13;

export function member(name: string, roles: readonly Role[], change: Partial<Member> = {}): Member {
	const entry = { id: nodeId(`12D3KooW${name}`), name, site: 'main', weight: 1, slots: 0, roles, miners: [] };
	return {
		...entry,
		self: false,
		state: 'up',
		silentMs: 0,
		clockOffsetMs: null,
		profile: null,
		record: null,
		...change,
	};
}

export function prover(name: string, minutes: number, change: Partial<Member> = {}): Member {
	const p95Ms = minutes * MINUTE;
	const estimates = [{ proofType: WINDOW_32GIB, device: 'gpu', p50Ms: 1, p95Ms, p99Ms: 2 * p95Ms }];
	return member(name, ['prover'], { slots: 1, record: { slots: 1, leases: [], estimates }, ...change });
}

/** A 32 GiB miner with full partitions by deadline index. Only `store` has its sectors. */
export function minerWith(minerId: number, partitions: Readonly<Record<number, number>>, periodStart = 100) {
	const counts = (live: number) => ({
		all: live,
		live,
		active: live,
		faulty: 0,
		recovering: 0,
		noHolder: 0,
		oneHolder: live,
		atRisk: 0,
		lostWith: { store: live },
	});
	const deadlines = Array.from({ length: 48 }, (_, index) => {
		const open = periodStart + 60 * index;
		const count = partitions[index] ?? 0;
		const times = { index, faultCutoff: open - 70, challenge: open - 20, open, close: open + 60 };
		return { ...times, ...counts(count * 2349), partitions: count, duePartitions: count, provenPartitions: 0 };
	});
	const shape = { sectorSize: 2 ** 35, proofType: WINDOW_32GIB, partitionSectors: 2349, provingPeriod: 2880 };
	const total = counts(deadlines.reduce((sum, { live }) => sum + live, 0));
	return {
		miner: `f0${minerId}`,
		minerId,
		epoch: 0,
		periodStart,
		currentDeadline: 0,
		paths: [],
		deadlines,
		...shape,
		...total,
	} satisfies MinerSummary;
}

/** Adds the members `chain` and `store`. */
export function situationOf(summaries: readonly MinerSummary[], others: readonly Member[], epoch = 0): Situation {
	const members = [member('chain', ['chain', 'submitter']), member('store', ['storage']), ...others];
	const miners = summaries.map(({ minerId }) => actorId(minerId));
	return {
		epoch,
		epochMs: 30_000,
		wallMs: 0,
		members,
		miners,
		modeOf: () => 'active',
		oldWindowPost: () => 'unrecorded',
		hasSender: () => true,
		standbyEpochs: () => undefined,
		isBorrowed: () => false,
		rescueMeansOf: () => undefined,
		setupOf: () => UNKNOWN_SETUP,
		hasPassedProbe: () => false,
		probedMachines: () => [],
		skippedSectors: () => 0,
		hasSkipped: () => false,
		isMeshSlower: () => false,
		incidents: [],
		summaries,
		gatherMs: 0,
		proofsMade: () => 0,
		requestsAnswered: () => 0,
		usualMargin: () => undefined,
		outcomes: () => [],
	};
}

/** The mesh has seen that the miner software makes no WindowPoSt. */
export function takenOver(situation: Situation): Situation {
	return { ...situation, oldWindowPost: () => 'off' };
}

export function historyRow(index: number, change: Partial<HistoryRow> = {}): HistoryRow {
	return {
		work: index.toString(16).padStart(64, 'a'),
		kind: 'post',
		miner: 'f01000',
		deadline: index % 48,
		partition: 0,
		close: 60 * (index + 1),
		wallMs: index,
		outcome: 'landed',
		sectors: 2349,
		skipped: 0,
		prover: 'prover-1',
		signer: 'chain-1',
		proveMs: 180_000,
		stepMs: { find: 1, open: 900, transfer: 4_000, check: 99, prove: 180_000, verify: 40 },
		message: `bafy2bzace${String(index).padStart(52, 'a')}`,
		includedAt: 60 * index + 5,
		gasUsed: 25_000_000,
		fee: '2500000000000',
		marginEpochs: 55,
		marginMs: 55 * 30_000,
		leadMs: null,
		...change,
	};
}
