/** Sets modes in the home of a stopped node that is the only member. */
import { minerAddress } from '../../../codec/chain/address.ts';
import type { ActorId } from '../../../domain/ids.ts';
import type { Identity } from '../../../ports/identity.ts';
import type { HomePaths } from '../../base/home/home.ts';
import { signCommand } from '../../base/messaging/operator-commands.ts';
import { readSettings, writeSettings } from '../../base/messaging/settings-file.ts';
import { MODE } from './miner-modes.ts';

/** Replaces the home's settings. Members that join later learn the mode from this node. */
export function startInWatchMode(paths: HomePaths, operator: Identity, miners: readonly ActorId[]): Promise<void> {
	const sign = (miner: ActorId): Uint8Array =>
		signCommand(operator, MODE, { subject: minerAddress(miner), value: { mode: 'watch' }, version: 0 });
	return writeSettings(paths, miners.map(sign));
}

/** Keeps the home's other settings. The wall time makes these newer than the setting of a miner that was removed. */
export async function addModes(
	paths: HomePaths,
	operator: Identity,
	miners: readonly ActorId[],
	mode: 'watch' | 'shadow',
	wallMs: number,
): Promise<void> {
	const sign = (miner: ActorId): Uint8Array =>
		signCommand(operator, MODE, { subject: minerAddress(miner), value: { mode }, version: wallMs });
	await writeSettings(paths, [...((await readSettings(paths)) ?? []), ...miners.map(sign)]);
}
