/**
 * Restores the core from the store. An entry that crashes the core would do so on every start, so it is set aside, and
 * peers supply its data again. Such entries are found by bisection on throwaway states.
 *
 * Setting an entry aside moves it under the key prefix `x/`, where the core does not see it. If the node keeps crashing
 * although no entry or input is to blame, it sets aside whole kinds of entries (`isTrustedAfter`).
 */

import type { Statement } from '../../../codec/mesh/envelope.ts';
import { sha256Hex } from '../../../codec/mesh/work-id.ts';
import type { CoreConfig, Event, Step } from '../../../core/api.ts';
import { createState, type State, step } from '../../../core/poster.ts';
import { KEY_PREFIXES, keys, readStatement } from '../../../core/runtime/index.ts';
import { isPosterError } from '../../../domain/errors.ts';
import { epoch } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Log } from '../../../ports/log.ts';
import type { Store } from '../../../ports/store.ts';
import type { Quarantine } from './quarantine.ts';

/** Maximum store entries to set aside individually at startup. More indicate a different kind of bug. */
const MAX_SET_ASIDE = 64;
/** Maximum own results and messages to keep among the entries that were set aside: one per known job. */
const MAX_OWN_ASIDE = 16_384;
/**
 * After a crash, the restored core is test-run for this much simulated time, so that every rule runs several times.
 */
const TRIAL_MS = 5_000;

type Entry = readonly [key: string, value: Uint8Array];

const ASIDE = 'x/';
/** Key prefixes of results and messages. */
const OWN_WORK = ['r/', 's/'];
/** Never set aside, because the node would otherwise reuse sequence numbers. */
const COUNTERS: readonly string[] = [keys.incarnation, keys.sequence];
/** After this many unexplained crashes the node sets aside all statements of peers, and later all but `COUNTERS`. */
const UNEXPLAINED_TO_DROP_OTHERS = 4;
const UNEXPLAINED_TO_DROP_ALL = 8;

/** Tests substitute a core that crashes. */
export interface Core {
	createState(config: CoreConfig, recovered: readonly Entry[]): State;
	step(state: State, event: Event, now: number): Step;
}

export interface StartedCore {
	readonly state: State;
	/** Keys of the entries that were set aside. */
	readonly aside: readonly string[];
}

/** Rethrows an error of the core that no stored entry explains. */
export async function startCore(
	{ store, quarantine, log }: { readonly store: Store; readonly quarantine: Quarantine; readonly log: Log },
	config: CoreConfig,
	core: Core = { createState, step },
): Promise<StartedCore> {
	const all: Entry[] = [];
	for await (const entry of store.entries('')) {
		const [prefix] = entry[0].split('/', 1);
		if (KEY_PREFIXES.some((ofCore) => ofCore === prefix)) all.push(entry);
	}
	const trial = (entries: readonly Entry[]): unknown => trialRun(core, config, entries, quarantine);
	const { kept, culprits, failure } = bisect(all.filter(isTrustedAfter(quarantine.unexplained)), trial);
	const state = core.createState(config, kept);
	const keptSet = new Set(kept);
	const dropped = all.filter((entry) => !keptSet.has(entry));
	if (dropped.length > 0) {
		const names = dropped.slice(0, MAX_SET_ASIDE).map(([key]) => key);
		log.error({ error: failure, entries: dropped.length, keys: names }, 'stored entries are set aside');
		await setAside(store, dropped);
		await quarantine.condemn(culprits.flatMap(peerStatementHash));
	}
	return { state, aside: dropped.map(([key]) => key) };
}

function isTrustedAfter(unexplained: number): (entry: Entry) => boolean {
	if (unexplained >= UNEXPLAINED_TO_DROP_ALL) return ([key]) => COUNTERS.includes(key);
	if (unexplained >= UNEXPLAINED_TO_DROP_OTHERS) return (entry) => peerStatementHash(entry).length === 0;
	return () => true;
}

/** Runs a throwaway core with these entries and returns its error, if any. */
function trialRun(
	core: Core,
	config: CoreConfig,
	entries: readonly Entry[],
	{ crashes, epoch: height }: Quarantine,
): unknown {
	try {
		const state = core.createState(config, entries);
		// Running the rules takes time, so do it only after a crash.
		if (crashes === 0) return undefined;
		core.step(state, { type: 'tick' }, 0);
		if (height !== null) core.step(state, { type: 'head', epoch: epoch(height) }, 0);
		for (let now = 0; now <= TRIAL_MS; now += limits.tickMs) core.step(state, { type: 'tick' }, now);
		return undefined;
	} catch (error) {
		return error;
	}
}

interface Bisected {
	readonly kept: readonly Entry[];
	readonly culprits: readonly Entry[];
	/** The last error. */
	readonly failure: unknown;
}

/**
 * Repeatedly finds the shortest prefix that crashes the core and removes its last entry. Stops at a crash that no entry
 * explains.
 */
function bisect(entries: readonly Entry[], trial: (entries: readonly Entry[]) => unknown): Bisected {
	let kept = entries;
	let failure: unknown;
	const culprits: Entry[] = [];
	for (;;) {
		const crash = trial(kept);
		if (crash === undefined) return { kept, culprits, failure };
		failure = crash;
		// The core runs with the first `goodLength` entries, and crashes with the first `badLength`.
		let goodLength = 0;
		let badLength = kept.length;
		while (badLength - goodLength > 1) {
			const middle = (goodLength + badLength) >> 1;
			if (trial(kept.slice(0, middle)) === undefined) goodLength = middle;
			else badLength = middle;
		}
		const culprit = kept[badLength - 1];
		const isBlameless = culprit === undefined || COUNTERS.includes(culprit[0]) || trial([]) !== undefined;
		if (isBlameless || culprits.length >= MAX_SET_ASIDE) return { kept, culprits, failure };
		culprits.push(culprit);
		kept = kept.filter((entry) => entry !== culprit);
	}
}

/**
 * Keeps the entries under the `x/` prefix for debugging, replacing the previous set. This node's own results and
 * messages are kept longer, because no peer may have a copy.
 */
async function setAside(store: Store, entries: readonly Entry[]): Promise<void> {
	const outdatedKeys: string[] = [];
	const ownWorkKeys: string[] = [];
	for await (const [key, value] of store.entries(ASIDE)) {
		(isOwnWork([key.slice(ASIDE.length), value]) ? ownWorkKeys : outdatedKeys).push(key);
	}
	const keptKeys = new Set(ownWorkKeys.slice(-MAX_OWN_ASIDE));
	outdatedKeys.push(...ownWorkKeys.filter((key) => !keptKeys.has(key)));
	// Only other work of this node may overwrite a copy that is kept.
	const copied = entries.filter((entry) => isOwnWork(entry) || !keptKeys.has(ASIDE + entry[0]));
	await store.write([
		...outdatedKeys.map((key) => ({ type: 'del', key }) as const),
		...copied.map(([key, value]) => ({ type: 'put', key: ASIDE + key, value }) as const),
		...entries.map(([key]) => ({ type: 'del', key }) as const),
	]);
}

/** A statement of this node is stored without its signed bytes, so its `raw` is null. */
function isOwnWork([key, value]: Entry): boolean {
	return OWN_WORK.some((prefix) => key.startsWith(prefix)) && statementOf(value)?.raw === null;
}

/** The hash of a peer's statement. Empty for any other entry. */
function peerStatementHash([, value]: Entry): readonly string[] {
	const raw = statementOf(value)?.raw ?? null;
	return raw === null ? [] : [sha256Hex(raw)];
}

/** Returns undefined if the value is not a valid statement. */
function statementOf(value: Uint8Array): Statement | undefined {
	try {
		return readStatement(value);
	} catch (error) {
		if (!isPosterError(error)) throw error;
		return undefined;
	}
}
