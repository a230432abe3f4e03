/**
 * Curio and Damocles ignore some sector files that the mesh can read (`Program.ignores`). Each storage node looks for
 * such files, and publishes their sectors. A node with the program's record combines those lists into the setup's
 * `unindexed`, from which the alarms and standby take the sectors that the program will skip.
 *
 * Invariant: a sector counts only if two searches in a row have found it, and no storage node has another copy. A wrong
 * finding would page a healthy site, and a cache lacks files for a while when it is copied.
 *
 * Example: on store-1, the sectors 1 and 2 are symbolic links, and store-2 has an ordinary copy of sector 2. Curio will
 * skip sector 1.
 */
import { basename } from 'node:path';
import { Bitfield, unionOf } from '../../../domain/bitfield.ts';
import { expected, isPosterError } from '../../../domain/errors.ts';
import type { ActorId, NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Trait } from '../../../ports/machine.ts';
import { servedMinerIds } from '../../base/config/served-miners.ts';
import { bitfield } from '../../base/messaging/fields.ts';
import { renewedValue, type SharedValues } from '../../base/messaging/shared-values.ts';
import type { Needs } from '../../base/node-base.ts';

/** The pause between two searches, and the shorter one that confirms a finding or its repair. */
const SEARCH_MS = 600_000;
const RECHECK_MS = 60_000;
/** A search can look into every cache folder. To spare the disks, the pause is at least this many times as long. */
const PAUSE_FACTOR = 30;

/** The subject is the miner's actor id. */
const IGNORED = renewedValue('ignored-sectors', limits.retentionEpochs, bitfield(Number.MAX_SAFE_INTEGER));

export interface SearchPorts extends Needs<'settings' | 'clock' | 'machine' | 'roster' | 'core' | 'tasks' | 'values'> {
	/** `listed` includes the paths that the program has attached since the last reload. */
	readonly workers: { readonly local?: { readonly listed: readonly string[] } | undefined };
}

/** The sectors that the miner's program will skip, if its version ignores such files. */
export function ignoredSectors({ core, values }: Needs<'core' | 'values'>, miner: ActorId): Bitfield {
	if (values.list(IGNORED).length === 0) return Bitfield.empty;
	const members = core.members('storage', miner);
	const found = unionOf(members.map(({ id }) => foundBy(values, id, miner)));
	const otherCopies = members.flatMap(
		({ id }) => core.holdingsOf(id, miner)?.intersect(found.subtract(foundBy(values, id, miner))) ?? [],
	);
	return firstRuns(found.subtract(unionOf(otherCopies)));
}

/** Searches this node's storage paths. `traitOf` says what the miner's program ignores, if anything. */
export function shareIgnoredSectors(ports: SearchPorts, traitOf: (miner: ActorId) => Trait | undefined): void {
	const { settings, clock, machine, roster, core, tasks, values, workers } = ports;
	const lastFound = new Map<ActorId, Bitfield>();
	let dueMs = -Infinity;
	tasks.every('ignored-sectors', RECHECK_MS, async (signal) => {
		const startMs = clock.now();
		// Until it has synced, this node may not know the program, and would withdraw what its previous run has found.
		if (startMs < dueMs || !core.hasSynced(true)) return;
		const paths = [...new Set([settings.current.storage?.paths ?? [], workers.local?.listed ?? []].flat())];
		let hasFindings = false;
		for (const [trait, miners] of Map.groupBy(servedMinerIds(roster(), core.self), traitOf)) {
			const files = trait === undefined ? [] : await machine.filesWith(trait, paths, signal).catch(expected);
			if (isPosterError(files)) continue;
			for (const miner of miners) {
				const found = sectorsOf(files, miner);
				const published = foundBy(values, core.self, miner);
				const confirmed = firstRuns(found.intersect(lastFound.get(miner) ?? published));
				lastFound.set(miner, found);
				hasFindings ||= found.size > 0;
				if (confirmed.size > 0) values.publish(IGNORED, String(miner), confirmed);
				else if (published.size > 0) values.retract(IGNORED, String(miner));
			}
		}
		dueMs = startMs + Math.max(hasFindings ? 0 : SEARCH_MS, PAUSE_FACTOR * (clock.now() - startMs));
	});
}

function foundBy(values: Pick<SharedValues, 'list'>, member: NodeId, miner: ActorId): Bitfield {
	const list = values.list(IGNORED).find(({ author, subject }) => author === member && subject === String(miner));
	return list?.value ?? Bitfield.empty;
}

function sectorsOf(files: readonly string[], miner: ActorId): Bitfield {
	const pattern = new RegExp(`^s-[ft]0${miner}-(\\d{1,15})$`);
	return Bitfield.of(files.flatMap((file) => pattern.exec(basename(file))?.[1] ?? []).map(Number));
}

/** A shared value has a size limit. */
function firstRuns({ bounds }: Bitfield): Bitfield {
	return Bitfield.ofBounds(bounds.slice(0, 2 * limits.unindexedRuns));
}
