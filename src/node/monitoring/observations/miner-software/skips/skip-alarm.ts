/**
 * Builds the alarm `sectors-at-risk` after the miner software has skipped sectors that the mesh could read.
 *
 * A "store" is a storage path of the software. After a skip, a mesh in standby mode "sends first": it no longer waits
 * for the software's proof, because only the first proof of a partition counts.
 *
 * Invariant: the alarm lasts exactly as long as that skip is open; skipped-stores.ts says what ends it. It is critical
 * while further sectors can be lost, and a warning if standby sends their proofs in time.
 *
 * Example: in shadow mode, Curio skips 12 sectors of /disk1. The alarm names /disk1 and its machine, and puts the
 * other sectors at risk. `poster-node mode f01000 standby` turns it into a warning.
 */

import { minerAddress } from '../../../../../codec/chain/address.ts';
import type { Alarm } from '../../../../../domain/monitoring/alarms.ts';
import { LAST_RESORT } from '../../../../../text/fix.ts';
import { countOf } from '../../../../../text/format.ts';
import { listText } from '../../../../../text/lists.ts';
import { nextProof } from '../../sectors/alarms/sector-alarms.ts';
import type { MinerSummary, PathSummary } from '../../sectors/api.ts';
import { dueSectors } from '../../sectors/chain/due-sectors.ts';
import type { SoftwareMachine } from '../probes/machines.ts';
import { idOfStore, keyOfStore, type MinerSkip } from './skipped-stores.ts';

export interface SkipSituation {
	readonly summary: MinerSummary;
	/** The name of the miner software. */
	readonly program: string;
	readonly machines: readonly SoftwareMachine[];
	/** At least one, the latest first. They may be those of other miners of the same program. */
	readonly skips: readonly MinerSkip[];
	/** What standby does about it. Undefined in watch and shadow mode. */
	readonly standby: 'in-time' | 'too-late' | undefined;
}

export function skipAlarm(situation: SkipSituation): Alarm<'sectors-at-risk'> {
	const { summary, program, skips, standby } = situation;
	const skip = skips[0] as MinerSkip;
	const stores = new Set(skips.map(({ store }) => store));
	// An older skip has one key for all paths without sectorstore.json.
	const keysOf = (path: PathSummary): string[] => [idOfStore(path), path.id].map(keyOfStore);
	const paths = summary.paths.filter((path) => keysOf(path).some((key) => stores.has(key)));
	const place = paths.find((path) => keysOf(path).includes(skip.store));
	// We do not know why the program skipped, so any due sector may be next, unless standby's proofs land first.
	const sectorsAtRisk = standby === 'in-time' ? 0 : dueSectors(summary);
	const sentences = [
		`${program} skipped ${countOf(skip.count, 'sector')} in deadline ${skip.deadline} of ${minerAddress(skip.miner)} that the mesh could read, such as sector ${skip.sector}.`,
		...placeSentences(situation, paths, stores),
		CONSEQUENCES[standby ?? 'off'],
	];
	return {
		code: 'sectors-at-risk',
		subject: `${summary.miner} (miner software)`,
		facts: {
			title: `${program} skips sectors that the mesh can read`,
			reason: sentences.join(' '),
			advice: adviceOf(situation, skip),
			...(sectorsAtRisk === 0 && { severity: 'warning' }),
			miner: summary.miner,
			sectors: 'all',
			count: sectorsAtRisk,
			...(place?.path && { node: place.node, path: place.path }),
			...nextProof(summary, () => true),
			// Alarms with the same `outage` share a notification. The miner of the oldest skip serves as that number, so
			// that the miners of one program page once.
			outage: (skips.at(-1) as MinerSkip).miner,
		},
	};
}

const CONSEQUENCES = {
	off: 'Until the cause is repaired, it may skip sectors in every deadline.',
	'in-time': 'The cause may remain, so the mesh now sends every proof first.',
	'too-late': 'The mesh now tries to send every proof first, but in the last deadline it had none ready in time.',
};

function placeSentences(
	{ program, machines }: SkipSituation,
	paths: readonly PathSummary[],
	stores: ReadonlySet<string>,
): string[] {
	const places = paths.map(({ node, path }) => `${path ?? 'a storage path'} on ${node}`);
	const servers = machines.filter((machine) => machine.stores?.some((store) => stores.has(store)));
	const hosts = [...new Set(servers.map(({ address }) => address))];
	if (places.length === 0) return [];
	const through = hosts.length === 0 ? '' : `, which ${program} reads through ${listText(hosts, 'machines')}`;
	return [`The skipped sectors are stored in ${listText(places, 'paths')}${through}.`];
}

function adviceOf({ program, standby }: SkipSituation, { sector }: MinerSkip): string {
	// `sectors forget` removes the protection, so it must not stand beside the command that sets standby mode. A
	// message prints a last resort apart from the fix.
	const ending =
		standby === undefined
			? `This alarm ends when ${program} lands a proof of that store without a skip, which can take a day. ${LAST_RESORT} only if you are sure of the repair, end this alarm with \`poster-node sectors forget\`. The mesh then trusts ${program} again.`
			: 'The mesh cannot see the repair while it sends first. So end this alarm with `poster-node sectors forget` once you are sure of it. Standby then returns to its usual timing with the next challenge.';
	return `Look for sector ${sector} in the log of ${program}, and repair the cause. ${ending}`;
}
