/**
 * The rule that lost power is always announced, stated from the chain's side: for each sector that becomes faulty, a
 * delivered critical page has counted that sector before, or does so within ten epochs.
 *
 * It reads only the chain, the layout, the disks and the webhook's requests. It knows nothing of acks and mutes, so they
 * excuse nothing.
 *
 * A page tells of a sector if it puts all of the miner's power at risk, names the sector's deadline, counts enough
 * sectors on its disk, or reports it as faulty. A page that was resolved before the loss does not qualify.
 */
import { ProcessClock } from './fakes/time.ts';
import { partsOf, pathsBehind } from './faults/parts.ts';
import type { Listed, Notification } from './receivers.ts';
import { disksWith } from './sectors.ts';
import type { World } from './world.ts';

export const ANNOUNCE_EPOCHS = 10;
const SECTOR_BYTES = 2 ** 35;

/** A sector that became faulty, or whose declared recovery failed. */
export interface Loss {
	readonly miner: string;
	readonly sector: number;
	readonly deadline: number;
	readonly epoch: number;
	/** The machines and paths that the layout gives it, and those to which its files were moved. */
	readonly places: readonly string[];
	/** The hosts of the miner software's parts without which it skips the sector. */
	readonly hosts?: readonly string[];
	/** The miner's faulty sectors, including this one. */
	readonly faulty: number;
	/** The miner's sectors that had power until then. */
	readonly active: number;
}

function sectorsOf({ chain }: World, miner: number) {
	return chain.miner(miner).deadlines.flatMap(({ partitions }, deadline) =>
		partitions.map(({ sectors, terminated, faults, recoveries }) => ({
			deadline,
			lost: faults.subtract(recoveries),
			active: sectors.subtract(terminated).subtract(faults).size,
		})),
	);
}

function placesOf(world: World, miner: number, sector: number): string[] {
	const holders = disksWith(world, miner, sector);
	const present = world.machines.flatMap(({ name, disks }) =>
		disks.filter((disk) => holders.includes(disk)).flatMap(({ path }) => [name, path]),
	);
	const planned = world.layout.machines.flatMap(({ name, disks = {} }) =>
		Object.keys(disks).flatMap((path) => (disks[path][miner]?.includes(sector) ? [name, path] : [])),
	);
	return [...new Set([...planned, ...present])];
}

function hostsOf({ layout }: World, places: readonly string[]): string[] {
	const needed = partsOf(layout).filter((name) => pathsBehind(layout, name).some((path) => places.includes(path)));
	return needed.map((name) => `${name}.invalid`);
}

/** Looks at the chain twice per epoch from now on. The returned list grows with each loss. */
export function recordLosses(world: World): readonly Loss[] {
	const losses: Loss[] = [];
	const clock = new ProcessClock(world.time);
	const states = new Map(world.layout.miners.map(({ id }) => [id, sectorsOf(world, id)]));
	const look = (): void => {
		for (const [id, before] of states) {
			const now = sectorsOf(world, id);
			states.set(id, now);
			const common = {
				miner: `f0${id}`,
				epoch: world.chain.height,
				faulty: now.reduce((sum, { lost }) => sum + lost.size, 0),
				active: before.reduce((sum, { active }) => sum + active, 0),
			};
			for (const { deadline, lost } of now) {
				const added = [...lost].filter((sector) => !before.some((old) => old.lost.has(sector)));
				for (const sector of added) {
					const places = placesOf(world, id, sector);
					losses.push({ ...common, sector, deadline, places, hosts: hostsOf(world, places) });
				}
			}
		}
		clock.after(world.layout.epochMs / 2, look);
	};
	look();
	return losses;
}

/** Sectors that no node has seen have no place. */
function isAt({ node, path }: Listed, { places }: Loss): boolean {
	const named = path ?? node;
	return named === undefined || named.split(',').some((place) => places.includes(place));
}

/** Whether the page counts the sector: with all of its miner's power, with its deadline, with its disk or server, or as faulty. */
function counts(page: Notification, loss: Loss, losses: readonly Loss[]): boolean {
	const stake = page.verdicts?.find(({ miner }) => miner === loss.miner)?.powerBytes ?? 0;
	const listed = [page, ...(page.consequences ?? [])];
	const hasThreat = listed.some(({ code }) => !/^(sectors-faulty|deadline-)/.test(code));
	if (hasThreat && stake > 0 && stake >= loss.active * SECTOR_BYTES) return true;
	const lostSincePage = losses.filter(
		({ miner, epoch }) => miner === loss.miner && epoch >= page.epoch && epoch <= loss.epoch,
	);
	const isBehindNamedHost = ({ hosts = [] }: Loss): boolean => hosts.some((host) => page.text.includes(host));
	if (isBehindNamedHost(loss) && lostSincePage.filter(isBehindNamedHost).length * SECTOR_BYTES <= stake) return true;
	return listed
		.filter(({ miners }) => miners?.includes(loss.miner))
		.some((one) => {
			if (one.code === 'sectors-faulty') return page.epoch >= loss.epoch - 1 && one.count >= loss.faulty;
			if (one.code !== 'sectors-at-risk') return one.deadline === loss.deadline;
			return isAt(one, loss) && lostSincePage.filter((other) => isAt(one, other)).length <= one.count;
		});
}

/**
 * The losses that these messages of one receiver have not announced in time. A page that was resolved before the loss
 * counts for nothing. If the mesh could not see the chain, the ten epochs begin at `sightEpoch`.
 */
export function unannounced(losses: readonly Loss[], messages: readonly Notification[], sightEpoch = 0): Loss[] {
	const pages = messages.filter(({ status, severity }) => status === 'firing' && severity === 'critical');
	const isResolvedBefore = (page: Notification, loss: Loss): boolean =>
		messages
			.slice(messages.indexOf(page))
			.some(({ id, status, epoch }) => id === page.id && status === 'resolved' && epoch < loss.epoch);
	return losses.filter((loss) => {
		const dueEpoch = Math.max(loss.epoch, sightEpoch) + ANNOUNCE_EPOCHS;
		return !pages.some((page) => page.epoch <= dueEpoch && !isResolvedBefore(page, loss) && counts(page, loss, losses));
	});
}

export const lossText = ({ miner, sector, epoch }: Loss): string => `sector ${sector} of ${miner}, lost at ${epoch}`;
