/**
 * Explains why a sector has no usable copy, and chooses what the operator should do about it.
 *
 * Invariant: the advice is about the copy that was last usable. The causes are tested from the outside in: the roster,
 * the node, the path, and only then the sector's files. Repairing a file would not help while its node is down.
 *
 * Example: sector 7 was last usable on a:/disk1. If a is down, the advice is to start it. If a is up and /disk1 is
 * unavailable, it is to restore the mount. If only the files are gone, it is `sectors repair` or a backup.
 */

import { limits } from '../../../../../domain/limits.ts';
import type { Diagnosis } from '../../../../../domain/monitoring/alarms.ts';
import { isDenied } from '../../../../../io/native/storage/storage-texts.ts';
import { permissionAdvice } from '../../../../proving/storage/access-advice.ts';
import { ioErrorAdvice } from '../../../../proving/storage/path-alarms.ts';
import type { MinerSummary, SectorProblem } from '../api.ts';
import { type Copies, type Copy, copyAt, type Place } from '../copies/copies.ts';
import { isProxied } from '../copies/copy-machines.ts';
import { placeText } from './text.ts';

type Fix = Omit<Diagnosis, 'reason'>;

/** A fix must fit into a message. `check --faulty` names the sectors in further places. */
const PLACES_ADVISED = 2;

/** A node lists only complete sectors, so such a path need not be empty. */
const NO_SECTOR = 'has no sector with both its replica and its cache';

export interface SectorLocations {
	readonly summary: MinerSummary;
	readonly copies: Copies;
	/** The storage paths of the miner's lotus-miner, if a member is attached to it. */
	readonly softwarePaths: readonly string[];
}

/**
 * The fix for a faulty sector that no node has ever listed. Its files may have been gone for weeks, so unlike
 * `unseenFix` it does not blame a path that is empty or unavailable today.
 */
const UNSEEN_FAULT: Fix = {
	advice:
		"No storage node has the files. If they still exist, add their directory to a storage node's paths. Otherwise terminate the sectors in your miner software, or wait until the chain does.",
};

/** The fixes for the first places of these faulty sectors, in their order. `isComplete` says that there are no others. */
export function fixForAll(
	situation: SectorLocations,
	sectors: readonly number[],
	isComplete: boolean,
): Fix | undefined {
	const byPlace = Map.groupBy(sectors, (sector) => {
		const copy = situation.copies.of(sector).at(-1);
		return copy && placeText(copy);
	});
	const fixes = [...byPlace].slice(0, PLACES_ADVISED).map(([place, some]) => {
		if (place === undefined) return forbiddenPathFix(situation.copies.inventories) ?? UNSEEN_FAULT;
		return fixFor(situation, some, isComplete ? some.length : Infinity);
	});
	return fixes[0] && { ...fixes[0], advice: [...new Set(fixes.map(({ advice }) => advice))].join(' ') };
}

/** The fix for the first of `count` sectors without a usable copy. */
export function fixFor(situation: SectorLocations, sectors: readonly number[], count: number): Fix {
	const { copies } = situation;
	const sector = Math.min(...sectors);
	const copy = copies.of(sector).at(-1);
	if (copy === undefined) return forbiddenPathFix(copies.inventories) ?? unseenFix(situation);
	const { node, path } = copy;
	const inventory = copies.inventories.find(({ member }) => member.name === node);
	if (inventory === undefined) {
		const grant = `poster-node roster set ${node} --add-roles storage --add-miners ${situation.summary.miner}`;
		const advice = `If the roster still lists ${node}, run \`${grant}\` on the operator's machine. Otherwise add the disks of ${node} to a storage node's paths.`;
		return { advice, step: 'paths' };
	}
	if (inventory.outage !== null)
		return { advice: `Start the node or its service on ${node}. If it is running, run \`poster-node doctor\` there.` };

	const where = `${path ?? 'the storage'} on ${node}`;
	const { cause, blocker, denial } = inventory.failureOf(sector, path, copies.unlisted.get(sector));
	const repair = repairAdvice(situation, sectors, count, copy);
	if (blocker !== undefined)
		return { advice: `Restore the mount or disk of ${blocker} on ${node}. The copy on ${path} also failed. ${repair}` };
	if (cause === 'unavailable' && isProxied(inventory, path)) {
		const advice = `Start or repair your miner software, through which ${node} reads these sectors. A storage node on the machine that has them would not depend on it.`;
		return { advice };
	}
	if (denial !== undefined && path !== null) return { advice: permissionAdvice(node, path, denial) };
	const seemsGone = cause === undefined || cause === 'missing';
	const permissionFix = seemsGone ? forbiddenPathFix([inventory]) : undefined;
	if (permissionFix !== undefined) return permissionFix;
	if (cause === 'io-error') return { advice: ioErrorAdvice(node, path ?? 'the storage') };
	if (cause === 'unavailable') return { advice: `Restore the mount or disk of ${where}.` };
	if (cause === 'unreadable') return { advice: `Check the disk of ${where} for errors (dmesg).` };
	return { advice: cause === 'mismatch' ? `Restore the files that match the chain's CommR to ${where}.` : repair };
}

/** Files that seem to be gone may be on a path that one of these nodes may not read. Undefined if there is none. */
function forbiddenPathFix(inventories: Copies['inventories']): Fix | undefined {
	for (const { member, paths } of inventories) {
		const { path, problem } = paths.find((one) => isDenied(one.problem ?? '')) ?? {};
		if (path && problem) return { advice: permissionAdvice(member.name, path, problem) };
	}
	return undefined;
}

/** The fix for a sector that no node has ever listed. */
function unseenFix(situation: SectorLocations): Fix {
	const listing = situation.copies.inventories.find(({ isListing }) => isListing)?.member.name;
	if (listing !== undefined) {
		const advice = `Wait until ${listing} has listed its storage paths. If its disks are idle, run \`poster-node doctor\` there.`;
		return { advice };
	}
	const { node, path } = explainUnseen(situation);
	const add = node === null ? 'Add' : `Start ${node} or restore its mount${path === null ? '' : ` ${path}`}, or add`;
	return { advice: `${add} the sectors' directory to a storage node's paths.`, step: 'unseen' };
}

/**
 * The fix for a sector whose path was removed from a running node's list, or undefined if that is not the cause. The
 * text names no miner, so that all miners on the path share one fix.
 */
export function droppedPathFix({ copies }: SectorLocations, sector: number): Fix | undefined {
	const { node, path } = copies.of(sector).at(-1) ?? {};
	const inventory = copies.inventories.find(({ member }) => member.name === node);
	if (!path || inventory?.outage !== null || inventory.paths.some((one) => one.path === path)) return undefined;
	const advice = `On ${node}, add ${path} again, which is no longer in its list of storage paths, or the directory that has its sectors now. Then run \`poster-node reload\`. If they are gone for good, this alarm ends as they become faulty.`;
	return { advice, step: 'paths' };
}

function repairAdvice(
	{ summary }: SectorLocations,
	sectors: readonly number[],
	count: number,
	{ node, path }: Place,
): string {
	const sector = Math.min(...sectors);
	// If we know only some of the sectors' numbers, the command names none, so that it is not limited to those.
	const numbers = count > sectors.length ? [] : sectors.toSorted((a, b) => a - b);
	const command = ['poster-node sectors repair', ...numbers, '--miner', summary.miner].join(' ');
	return `On ${node}, \`${command}\` rebuilds lost or damaged cache files. If the replica is lost or damaged, restore s-t0${summary.minerId}-${sector} to ${path ?? 'its path'} from a backup, and keep any old file until the sector passes its check.`;
}

/** Where the sector's last usable copy was, and what is wrong with it. */
export function explainSector(
	situation: SectorLocations,
	sector: number,
): { node: string; path: string; cause: string } {
	const copy = situation.copies.of(sector).at(-1);
	const { node, path, detail } = copy === undefined ? explainUnseen(situation) : { ...copy, detail: copy.problem };
	return { node: node ?? 'unknown', path: path ?? 'unknown', cause: detail ?? 'unknown' };
}

/**
 * Guesses where a sector is that no node has ever listed. The suspects are the paths that list no sectors, above all
 * unavailable ones, and the paths of lotus-miner that no storage node reads.
 */
export function explainUnseen({
	copies: { inventories },
	softwarePaths,
}: SectorLocations): Pick<SectorProblem, 'node' | 'path' | 'detail'> {
	const node = inventories.find(({ isListing }) => isListing)?.member.name;
	if (node !== undefined) return { node, path: null, detail: `${node} is still listing its storage paths` };
	const empty = inventories.flatMap(unusedPaths);
	const broken = empty.filter(({ problem }) => problem !== null);
	const suspects = (broken.length > 0 ? broken : empty).slice(0, limits.sectorsNamed);
	const hints = suspects.map((one) => `${placeText(one)} ${one.problem === null ? NO_SECTOR : 'is unavailable'}`);

	const unread = new Set<string | null>(softwarePaths);
	for (const { paths } of inventories) for (const { path } of paths) unread.delete(path);
	const named = [...unread].slice(0, limits.sectorsNamed).join(', ');
	if (unread.size > 0) hints.push(`your miner software also has ${named}, which no storage node reads`);
	const names = (key: keyof Place): string | null =>
		[...new Set(suspects.flatMap((one) => one[key] ?? []))].join(',') || null;
	return { node: names('node'), path: names('path'), detail: ['no storage node has the files', ...hints].join('; ') };
}

/** An entry without a path counts only if it is the node's only one, and so stands for all its storage. */
function unusedPaths(inventory: Copies['inventories'][number]): Copy[] {
	return inventory.paths.flatMap(({ path, inUse }, index) => {
		const isCandidate = path !== null || inventory.paths.length === 1;
		return isCandidate && !inUse ? (copyAt(inventory, index) as Copy) : [];
	});
}
