/**
 * Finds the parts of a miner actor's state in its raw blocks (builtin-actors miner `state.rs`, `deadline_state.rs`).
 * io/chain/state-cache.ts compares them from head to head, and reads again only the parts that have changed.
 */
import { CID } from 'multiformats/cid';
import { limits } from '../../domain/limits.ts';
import { badCbor, cborList, cborTuple, decodeCbor } from '../cbor.ts';

/** The state is a CBOR tuple of this length. `FIELD` has the positions of the fields that we use. */
const STATE_FIELDS = 15;
const FIELD = { info: 0, periodStart: 10, currentDeadline: 11, deadlines: 12 } as const;
const MAX_DEADLINES = 1024;

/** Each value changes whenever its part of the state does. */
export interface MinerRoots {
	readonly info: string;
	/** The start of the proving period, and the deadline that cron closes next. */
	readonly schedule: string;
	readonly deadlines: string;
}

/** Throws `bad-cbor` for another layout. */
export function decodeMinerRoots(block: Uint8Array): MinerRoots {
	const state = cborTuple(decodeCbor(block, limits.chainAnswerBytes, 'miner state'), STATE_FIELDS, 'miner state');
	const schedule = [state[FIELD.periodStart], state[FIELD.currentDeadline]];
	if (!schedule.every(Number.isSafeInteger)) throw badCbor('miner state has no proving period');
	return { info: linkOf(state[FIELD.info]), schedule: schedule.join(), deadlines: linkOf(state[FIELD.deadlines]) };
}

/** The CID of each deadline. Throws `bad-cbor` for another layout. */
export function decodeDeadlineRoots(block: Uint8Array): readonly string[] {
	const [due] = cborTuple(decodeCbor(block, limits.chainAnswerBytes, 'deadlines'), 1, 'deadlines');
	return cborList(due, MAX_DEADLINES, 'deadlines').map(linkOf);
}

function linkOf(value: unknown): string {
	const cid = CID.asCID(value);
	if (cid === null) throw badCbor('miner state lacks a link');
	return cid.toString();
}
