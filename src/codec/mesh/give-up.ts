/** The extension `give-up/<miner id>/<version>` (docs/development/protocol.md). */
import { type ActorId, actorId, type Epoch } from '../../domain/ids.ts';
import { EXTENSION_SECTORS, type Extension, extensionData } from './extension.ts';
import * as wire from './wire.ts';

/** Fifteen digits are always a safe integer. */
const KEY = /^give-up\/(\d{1,15})\/(\d{1,15})$/;
const DECISION = wire.tuple({ undo: wire.boolean, sectors: EXTENSION_SECTORS });
const DATA = extensionData('give-up', DECISION);

/** An operator's decision to stop waiting for sectors that cannot be read, or to wait for them again. */
export interface GiveUp extends wire.Value<typeof DECISION> {
	readonly miner: ActorId;
	/** Orders the decisions of all members. */
	readonly version: number;
	/** The decision applies to deadlines that close no later than this epoch. */
	readonly lastClose: Epoch;
}

export function encodeGiveUp({ miner, version, lastClose, ...decision }: GiveUp): Extension {
	return { key: `give-up/${miner}/${version}`, expires: lastClose, data: DATA.encode(decision) };
}

/** Null for another type of extension, or for malformed data. */
export function decodeGiveUp({ key, expires, data }: Extension): GiveUp | null {
	const match = KEY.exec(key);
	if (match === null) return null;
	const decision = DATA.decode(data);
	if (decision === null) return null;
	const { undo, sectors } = decision;
	return { miner: actorId(Number(match[1])), version: Number(match[2]), undo, sectors, lastClose: expires };
}
