/** Restores the state from the store at startup. Each module supplies the readers for its own keys. */

import type { Envelope } from '../../codec/mesh/envelope.ts';
import { PosterError } from '../../domain/errors.ts';
import type { EventOf, Recovered } from '../api.ts';
import { raiseAlarm } from './alarms.ts';
import { del } from './outbox.ts';
import type { Runtime, StatementOf } from './state.ts';
import { readStatement } from './store.ts';

/** Orphaned store entries deleted per second. */
const DROPS_PER_SECOND = 256;

/** Reads the entries whose key is `prefix` or starts with `prefix/`. `path` holds the remaining parts of the key. */
export interface StoreReader {
	readonly prefix: string;
	restore(value: Uint8Array, path: readonly string[]): void;
	/** True if the restored state has no use for the entry, so that nothing else would ever delete it. */
	isOrphan?(path: readonly string[]): boolean;
}

/** Runs the readers in order. Throws `store-damaged` if an entry cannot be read. */
export function restore(state: Runtime, stored: Recovered, readers: readonly StoreReader[]): void {
	const entries = [...stored].map(([key, value]) => {
		const [prefix, ...path] = key.split('/');
		return { key, value, prefix, path };
	});
	for (const reader of readers) {
		for (const { key, value, prefix, path } of entries) {
			try {
				if (prefix === reader.prefix) reader.restore(value, path);
			} catch (cause) {
				throw new PosterError('store-damaged', `the stored entry ${key} cannot be read`, {
					cause,
					advice:
						'Stop the node, move the store aside and start it again. The node fetches the lost data from its peers.',
					meta: { key },
				});
			}
		}
	}
	// Orphans are left by a crash between two deletions, and by removed peers and partitions.
	state.orphans = entries
		.filter(({ prefix, path }) => readers.some((reader) => reader.prefix === prefix && reader.isOrphan?.(path)))
		.map(({ key }) => key);
}

/** Builds a `restore` function for statements of the given kinds. It skips any stored before the mesh changed networks. */
export function storedStatements<K extends Envelope['kind']>(
	state: Runtime,
	kinds: K | readonly K[],
	apply: (statement: StatementOf<K>) => void,
): StoreReader['restore'] {
	return (value) => {
		const statement = readStatement(value);
		const { envelope } = statement;
		const isWanted = [kinds].flat().some((kind) => kind === envelope.kind);
		if (isWanted && envelope.network === state.config.network) apply(statement as StatementOf<K>);
	};
}

/** Deletes a limited number of orphans, to keep each write batch small. */
export function dropOrphans(state: Runtime): void {
	for (const key of state.orphans.splice(0, DROPS_PER_SECOND)) del(state, key);
}

export function onSetAside(state: Runtime, { keys: [first = '', ...more] }: EventOf<'set-aside'>): void {
	raiseAlarm(state, 'entries-set-aside', first, { entries: 1 + more.length });
}
