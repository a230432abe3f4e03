/**
 * Two machines can edit the same version of the roster. Only one of the two rosters wins, and the other edit is lost,
 * although its command reported success. So each machine keeps a journal of the edits that were signed on it. When a
 * roster arrives that lacks one of them (lost-edits.ts), the node raises `roster-edit-lost`.
 */
import { z } from 'zod';
import { parseJson } from '../../../codec/json-read.ts';
import { expected } from '../../../domain/errors.ts';
import { hex32 } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { readSmallFile, writeFileAtomic } from '../home/files.ts';
import type { HomePaths } from '../home/home.ts';
import type { Needs } from '../node-base.ts';
import { editedEntries, editsOf, lostEdits } from './lost-edits.ts';
import type { SignedRoster } from './roster-file.ts';
import type { RosterKeeper } from './roster-keeper.ts';

/** Roster edits that a machine remembers, to report one that is lost. */
const ROSTER_EDITS = 256;

const Edit = z.object({
	version: z.int(),
	hash: z
		.string()
		.regex(/^[0-9a-f]{64}$/)
		.transform(hex32),
	entry: z.string(),
	fields: z.array(z.string()).readonly(),
});
const Loss = z.object({ entry: z.string(), what: z.string(), advice: z.string(), version: z.int(), wallMs: z.int() });
const Content = z.object({ edits: z.array(Edit), losses: z.array(Loss) });

export interface EditJournal {
	/** A loss ends when its entry is edited again, or after `limits.alarmMs`. */
	losses(nowWallMs: number): readonly z.infer<typeof Loss>[];
	/**
	 * Records that `after` replaces `before`. `isOwn` is true if `after` was signed on this machine. Call it before
	 * `after` is saved, so that a crash cannot hide a loss. Rejects `file-io`.
	 */
	replace(before: SignedRoster, after: SignedRoster, isOwn: boolean, nowWallMs: number): Promise<void>;
}

/** A damaged or unreadable file counts as empty, because it must not block the roster. */
export async function openEditJournal({ rosterEdits: path }: Pick<HomePaths, 'rosterEdits'>): Promise<EditJournal> {
	const bytes = await readSmallFile(path, limits.rosterBytes).catch(expected);
	const saved = bytes instanceof Uint8Array ? Content.safeParse(parseJson(bytes.toString())).data : undefined;
	let content = saved ?? { edits: [], losses: [] };
	const losses: EditJournal['losses'] = (nowWallMs) =>
		content.losses.filter(({ wallMs }) => nowWallMs - wallMs < limits.alarmMs);
	return {
		losses,
		async replace(before, after, isOwn, wallMs) {
			if (!isOwn && content.edits.length + content.losses.length === 0) return;
			// This machine's own next version builds on `before`, so it loses nothing. `lostEdits` could take it for a
			// concurrent roster if it changes many entries, as an import does.
			const { version } = after.roster;
			const isOwnSuccessor = isOwn && version === before.roster.version + 1;
			const newEdits = isOwn ? editsOf(before, after) : [];
			const lost = isOwnSuccessor ? [] : lostEdits(content.edits, before, after);
			const newLosses = lost.map((loss) => ({ ...loss, version, wallMs }));
			const lostEntries = lost.map(({ entry }) => entry);
			const keptEdits = content.edits.filter(({ entry }) => !lostEntries.includes(entry));

			// An earlier loss is outdated once its entry has been edited or lost again.
			const editedHere = isOwnSuccessor ? newEdits.map(({ entry }) => entry) : [];
			const outdatedEntries = [...editedEntries(before, after), ...editedHere, ...lostEntries];
			const keptLosses = losses(wallMs).filter(({ entry }) => !outdatedEntries.includes(entry));
			content = {
				edits: [...keptEdits, ...newEdits].slice(-ROSTER_EDITS),
				losses: [...keptLosses, ...newLosses].slice(-ROSTER_EDITS),
			};
			await writeFileAtomic(path, `${JSON.stringify(content)}\n`, 0o600);
		},
	};
}

interface Parts extends Needs<'home' | 'clock' | 'log' | 'tasks' | 'alarms'> {
	readonly keeper: Pick<RosterKeeper, 'beforeReplace'>;
}

/** Keeps the journal of a running node, and raises an alarm for each loss in it. */
export async function watchRosterEdits({ home, keeper, clock, log, tasks, alarms }: Parts): Promise<void> {
	const journal = await openEditJournal(home.paths);
	keeper.beforeReplace((before, after, isOwn) =>
		journal
			.replace(before, after, isOwn, clock.wallMs())
			.catch((error: unknown) =>
				log.warn({ error, code: expected(error).code }, 'cannot save the record of roster edits'),
			),
	);
	tasks.onChange('roster-edits', limits.operationsPollMs, () => {
		const facts = journal.losses(clock.wallMs()).map(({ what, advice, version }) => {
			return [what, { reason: `A concurrent edit won, and roster version ${version} lacks ${what}.`, advice }] as const;
		});
		alarms.replace('roster-edit-lost', new Map(facts));
	});
}
