/**
 * Finds the edits that a concurrent roster has undone, and the commands that repeat or undo an edit.
 *
 * Two rosters are concurrent if neither was made from the other. For example, one machine turns version 7 into version
 * 8 by adding a member, and another machine does so by adding a miner. Every node keeps the same one of them
 * (`supersedes` in roster-file.ts), so the other addition is lost. The `roster` commands and edit-journal.ts report
 * that.
 *
 * `entriesOf` turns a roster into entries with text fields, such as `miner/f01000` with `id` and `sender`. Everything
 * else compares those entries.
 */
import { minerAddress } from '../../../codec/chain/address.ts';
import { shortRosterHash } from '../../../codec/mesh/roster.ts';
import { assert } from '../../../domain/errors.ts';
import type { Hex32 } from '../../../domain/ids.ts';
import { hasSender } from '../../../domain/roster.ts';
import { shellCommand } from '../../../text/shell.ts';
import { operatorKeys } from '../home/operator-keys.ts';
import type { SignedRoster } from './roster-file.ts';

/** A change to one entry of the roster: a member, a miner, an operator key, the network or the mesh key. */
export interface RosterEdit {
	/** The version and hash of the roster that the edit produced. */
	readonly version: number;
	readonly hash: Hex32;
	readonly entry: string;
	/** The names of the changed fields. `entry` is a key of `entriesOf`, such as `miner/f01000`. */
	readonly fields: readonly string[];
}

export interface LostEdit {
	readonly entry: string;
	/** Such as "the removal of the member gpu-1". */
	readonly what: string;
	readonly advice: string;
}

/** The values are written as on the command line. */
type Fields = Readonly<Record<string, string>>;

interface Entry {
	readonly title: string;
	readonly fields: Fields;
	/** The arguments of `roster` that add the entry, remove it, or set some of its fields. */
	readonly add: readonly string[];
	readonly remove?: readonly string[];
	readonly set?: (fields: Fields) => readonly string[];
}

export function editsOf(before: SignedRoster, after: SignedRoster): readonly RosterEdit[] {
	const { hash, roster } = after;
	return [...differences(before, after)].map(([entry, fields]) => ({ version: roster.version, hash, entry, fields }));
}

/** The entries that `edits` changed, and that lose those changes when `next` replaces `current`. */
export function lostEdits(
	edits: readonly RosterEdit[],
	current: SignedRoster,
	next: SignedRoster,
): readonly LostEdit[] {
	const changed = differences(current, next);
	const currentEntries = entriesOf(current);
	const nextEntries = entriesOf(next);
	const isInherited = (edit: RosterEdit): boolean => hasAncestor(next, edit) ?? mayDescend(current, next, changed.size);
	const concurrentEdits = edits.filter((edit) => !isInherited(edit));
	return [...Map.groupBy(concurrentEdits, ({ entry }) => entry)].flatMap(([entry, entryEdits]) => {
		const editedFields = entryEdits.flatMap(({ fields }) => fields);
		const lostFields = changed.get(entry)?.filter((field) => editedFields.includes(field)) ?? [];
		// A miner without a sender has its own address in that field. If `next` differs only in that it gives the miner a
		// first sender, it has undone nothing.
		const { id, sender } = currentEntries.get(entry)?.fields ?? {};
		const onlyGainsSender = lostFields.join() === 'sender' && sender === id;
		if (lostFields.length === 0 || onlyGainsSender) return [];
		return { entry, ...describeLoss(currentEntries.get(entry), nextEntries.get(entry), lostFields) };
	});
}

/** The arguments of the `roster` commands that lead back to `before`. A removed or rotated key cannot return. */
export function undoCommands(before: SignedRoster, after: SignedRoster): readonly (readonly string[])[] {
	const entriesBefore = entriesOf(before);
	const entriesAfter = entriesOf(after);
	return [...differences(before, after)].flatMap(([entry, fields]) => {
		const original = entriesBefore.get(entry);
		const remove = entriesAfter.get(entry)?.remove;
		if (original === undefined) return remove ? [remove] : [];
		if (entry === 'mesh-key' || entry.startsWith('operator/')) return [];
		if (remove === undefined || original.set === undefined) return [original.add];
		// No command takes a sender away, so a miner that had none is removed and added again.
		const hadNoSender = original.fields['sender'] === original.fields['id'];
		return hadNoSender ? [remove, original.add] : [original.set(pick(original, fields))];
	});
}

function pick({ fields }: Entry, names: readonly string[]): Fields {
	return Object.fromEntries(Object.entries(fields).filter(([name]) => names.includes(name)));
}

/** The entries that were edited on purpose between the two rosters. A concurrent roster has none. */
export function editedEntries(current: SignedRoster, next: SignedRoster): readonly string[] {
	const changed = differences(current, next);
	const descends = hasAncestor(next, { version: current.roster.version, hash: current.hash });
	return (descends ?? mayDescend(current, next, changed.size)) ? [...changed.keys()] : [];
}

/** Undefined if the roster's list of ancestors does not reach back to that version. */
function hasAncestor(
	signed: SignedRoster,
	{ version, hash }: Pick<RosterEdit, 'version' | 'hash'>,
): boolean | undefined {
	if (signed.roster.version - version > signed.ancestors.length) return undefined;
	return signed.hash === hash || signed.ancestors.includes(shortRosterHash(hash));
}

/**
 * Guesses whether `next` was made from `current`, when its list of ancestors does not tell. A roster in file format 1
 * has no such list. Most edits change one entry, so a descendant differs in at most one entry per version.
 */
function mayDescend(current: SignedRoster, next: SignedRoster, changedEntries: number): boolean {
	return changedEntries <= next.roster.version - current.roster.version;
}

/** Takes one entry as the losing and the winning roster have it. It is undefined in a roster that lacks it. */
function describeLoss(
	losing: Entry | undefined,
	winning: Entry | undefined,
	fields: readonly string[],
): Omit<LostEdit, 'entry'> {
	const repeat = (words: readonly string[]): string =>
		`To repeat it, run \`poster-node roster ${shellCommand(words)}\`.`;
	if (losing === undefined) {
		assert(winning?.remove !== undefined, 'only an entry that can be removed is missing after an edit');
		return { what: `the removal of ${winning.title}`, advice: repeat(winning.remove) };
	}
	if (losing.remove !== undefined && winning === undefined && fields.includes('id')) {
		return { what: `the addition of ${losing.title}`, advice: repeat(losing.add) };
	}
	return { what: `the change of ${losing.title}`, advice: repeat(losing.set?.(pick(losing, fields)) ?? losing.add) };
}

/** The names of the fields that differ, by entry. */
function differences(a: SignedRoster, b: SignedRoster): ReadonlyMap<string, readonly string[]> {
	const left = entriesOf(a);
	const right = entriesOf(b);
	const pairs = [...new Set(Iterator.concat(left.keys(), right.keys()))].map((entry) => {
		const one = left.get(entry)?.fields ?? {};
		const other = right.get(entry)?.fields ?? {};
		return [entry, Object.keys({ ...one, ...other }).filter((field) => one[field] !== other[field])] as const;
	});
	return new Map(pairs.filter(([, fields]) => fields.length > 0));
}

function entriesOf({ roster, firstKey }: SignedRoster): ReadonlyMap<string, Entry> {
	const { network, meshKey } = roster;
	const flags = (fields: Fields): string[] => Object.entries(fields).flatMap(([name, value]) => [`--${name}`, value]);
	const entries = new Map<string, Entry>([
		['network', { title: 'the network', fields: { network }, add: ['network', network] }],
		['mesh-key', { title: 'the mesh key', fields: { id: meshKey?.id ?? '' }, add: ['rotate-key'] }],
	]);
	for (const { id, name, site, weight, slots, roles, miners } of roster.peers) {
		const served = miners.map(minerAddress).join() || 'all';
		const fields = { id, name, site, weight: `${weight}`, slots: `${slots}`, roles: roles.join(), miners: served };
		const set = (some: Fields): string[] => ['set', id, ...flags(some)];
		entries.set(`member/${id}`, {
			title: `the member ${name}`,
			fields,
			add: ['add', ...flags(fields)],
			remove: ['remove', name],
			set,
		});
	}
	for (const { miner, sender } of roster.miners) {
		const id = minerAddress(miner);
		entries.set(`miner/${id}`, {
			title: `the miner ${id}`,
			fields: { id, sender },
			add: ['miner', 'add', id, ...(hasSender({ miner, sender }) ? flags({ sender }) : [])],
			remove: ['miner', 'remove', id],
			set: () => ['miner', 'sender', id, sender],
		});
	}
	for (const { id, name } of operatorKeys(roster, firstKey)) {
		const add = ['operator', 'add', name, '--id', id];
		const remove = ['operator', 'remove', name];
		entries.set(`operator/${id}`, { title: `the operator key ${name}`, fields: { id }, add, remove });
	}
	return entries;
}
