/** The extension `keyless/` (docs/development/protocol.md): the miners that a submitter cannot sign for. */
import { limits } from '../../domain/limits.ts';
import { type Extension, extensionData } from './extension.ts';
import * as wire from './wire.ts';

export const KEYLESS = 'keyless';
const MINERS = extensionData(KEYLESS, wire.list(wire.integer(-wire.U53_MAX, wire.U53_MAX), limits.extensionBytes));

/** Null for another type of extension, or for malformed data. */
export function decodeKeyless({ key, data }: Extension): readonly number[] | null {
	return key === `${KEYLESS}/` ? MINERS.decode(data) : null;
}
