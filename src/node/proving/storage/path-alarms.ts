/**
 * Builds the alarms `storage-unavailable` and `storage-slow`, which holdings-watch.ts raises after each scan.
 *
 * A scan says only which paths have a problem. This file adds what is at stake, and the advice that follows from it.
 * For example, if every sector of a dead path is also on another one, the store may just have moved. Otherwise the
 * operator must restore the path. A slow path is critical only if it is too slow for a block.
 */

import { minerAddress } from '../../../codec/chain/address.ts';
import { PAGE_SECTORS } from '../../../codec/mesh/holdings-page.ts';
import type { ActorId } from '../../../domain/ids.ts';
import type { Diagnosis, Facts } from '../../../domain/monitoring/alarms.ts';
import type { Holdings, StorageProblem } from '../../../ports/vanilla.ts';
import { LAST_RESORT } from '../../../text/fix.ts';
import { shellCommand } from '../../../text/shell.ts';
import { permissionAdvice } from './access-advice.ts';
import { forEachRun, sectorsByPath } from './pages.ts';

/** A WinningPoSt needs at least this many reads in a row. */
const BLOCK_READS = 7;
/** A WinningPoSt has as many challenges as this many sectors of a WindowPoSt. */
const BLOCK_SECTORS = 6.6;
const COSTS_BLOCKS = {
	title: 'A storage path is too slow for a block',
	severity: 'critical',
	component: 'block',
} as const;

/** Each alarm's facts by path. Their `count` is the number of sectors that were last seen there. */
type PathAlarms = Record<'unavailable' | 'slow', Map<string, Facts<'storage-unavailable' | 'storage-slow'>>>;

/** `blockMs` is the time that the read for a block may take. */
export function pathAlarms(node: string, scans: ReadonlyMap<ActorId, Holdings>, blockMs = Infinity): PathAlarms {
	const alarms: PathAlarms = { unavailable: new Map(), slow: new Map() };
	// The miners usually share one list of problems.
	const reported = new Set(scans.values().map(({ problems }) => problems));
	const tooSlow = tooSlowForBlocks(scans, blockMs);
	// Each path gets one alarm. A problem that a scan has reported replaces our own prediction.
	const problems = new Map([...tooSlow.values(), ...reported].flat().map((problem) => [problem.path, problem]));
	if (problems.size === 0) return alarms;
	const sectorCounts = [...scans].flatMap(([miner, holdings]) =>
		[...sectorsByPath(holdings)].map(([at, sectors]) => ({ miner, sectors, path: holdings.paths?.[at]?.path })),
	);
	const countsByPath = Map.groupBy(sectorCounts, ({ path }) => path);
	const broken = new Set(problems.values().flatMap(({ path, kind }) => (kind === 'slow' ? [] : [path])));
	const needed = new Set(broken.size === 0 ? [] : scans.values().flatMap((scan) => pathsWithOnlyCopy(scan, broken)));
	for (const problem of problems.values()) {
		const { path, kind } = problem;
		const reason = problem.advice ? problem.reason.replace(`. ${problem.advice}`, '') : problem.reason;
		const counts = countsByPath.get(path) ?? [];
		const count = counts.reduce((sum, { sectors }) => sum + sectors, 0);
		// A path that was never indexed may belong to any miner of the node.
		const size = count > 0 && { miner: counts.map(({ miner }) => minerAddress(miner)).join(), count };
		const advice = adviceFor(node, problem, count > 0, needed.has(path));
		const harm = kind === 'slow' && tooSlow.has(path) && COSTS_BLOCKS;
		alarms[kind === 'slow' ? 'slow' : 'unavailable'].set(path, { reason, ...advice, node, path, ...size, ...harm });
	}
	return alarms;
}

/** The broken paths with a sector that no working path has. */
function pathsWithOnlyCopy({ paths = [], copies }: Holdings, broken: ReadonlySet<string>): readonly string[] {
	const isBroken = paths.map(({ path }) => broken.has(path));
	const hasGoodCopy = new Uint8Array(PAGE_SECTORS);
	const needed = new Set<number>();
	for (const runs of copies?.values() ?? []) {
		hasGoodCopy.fill(0);
		forEachRun(runs, (first, last, at) => {
			if (!isBroken[at]) hasGoodCopy.fill(1, first, last + 1);
		});
		forEachRun(runs, (first, last, at) => {
			if (isBroken[at] && !needed.has(at) && hasGoodCopy.subarray(first, last + 1).includes(0)) needed.add(at);
		});
	}
	return paths.filter((_, at) => needed.has(at)).map(({ path }) => path);
}

/**
 * Predicts the time of a block's read in two ways: from the path's latency, and from its throughput. Either can look
 * bad on a good disk, because a long queue raises the latency, and light use lowers the throughput. So we take the
 * shorter time.
 */
function tooSlowForBlocks(scans: ReadonlyMap<ActorId, Holdings>, blockMs: number): Map<string, StorageProblem> {
	const problems = new Map<string, StorageProblem>();
	for (const { path, speed } of [...new Set(scans.values().map(({ paths }) => paths ?? []))].flat()) {
		const ms = speed ? Math.min(BLOCK_READS * speed.readMs, (1000 * BLOCK_SECTORS) / speed.sectorsPerSecond) : 0;
		if (ms <= blockMs) continue;
		const reason = `At its recent speed, ${path} needs over ${Math.floor(ms / 1000)} s to read a sector for WinningPoSt.`;
		problems.set(path, { path, kind: 'slow', reason });
	}
	return problems;
}

function adviceFor(
	node: string,
	{ path, kind, cause, reason, advice: ownAdvice, removal }: StorageProblem,
	hasSectors: boolean,
	hasOnlyCopy: boolean,
): Omit<Diagnosis, 'reason'> {
	if (kind === 'slow') {
		const advice = `Check the load on the disk, file server and network behind ${path} on ${node}. \`poster-node sectors\` shows the latency, and \`poster-node plan\` shows whether the deadlines still fit.`;
		return { advice };
	}
	// Proxy storage names the URL of a Lotus or Curio machine.
	if (!path.startsWith('/'))
		return { advice: ownAdvice ?? `Make ${path} reachable from ${node}, with a token that it accepts.` };
	if (cause === 'denied') return { advice: permissionAdvice(node, path, reason) };
	if (removal === 'under-way')
		return { advice: `${path} is already removed. This alarm ends when ${node} has scanned its other paths.` };
	// Lotus and Damocles also drop a path from their list if it is only unmounted, so the node waits for a reload.
	const remove = `${removal === undefined ? 'remove the path from the list of paths and ' : ''}run \`poster-node reload\``;
	const step = removal === undefined && ({ step: 'paths' } as const);
	if (hasSectors && !hasOnlyCopy) {
		const advice = `Every sector of ${path} is also on another path of ${node}. If the store has moved, ${remove} there. If it is a mirror, repair its mount or disk.`;
		return { advice, ...step };
	}
	const giveUp = shellCommand(['poster-node', 'sectors', 'give-up', '--miner', 'all', '--node', node, '--path', path]);
	const restore = `On ${node}, restore the mount or disk of this path. \`poster-node doctor\` there tests it.`;
	const advice = hasSectors
		? `${restore} ${LAST_RESORT} only if its sectors are gone for good and any are reported as at risk, run \`${giveUp}\`. The mesh then sends its proofs without waiting for those, and they lose their power. Once none is at risk, ${remove}.`
		: `${restore} If the path is new, create ${path}/sealed. ${LAST_RESORT} if its sectors are gone for good, ${remove}.`;
	return { advice, ...step };
}

/** For files that give I/O errors on a path that is not known to be down. They may be intact. */
export function ioErrorAdvice(node: string, path: string): string {
	return `Check the disks and any file server behind ${path} on ${node}. If only these files cannot be read, restore them from a backup.`;
}
