/**
 * Sets the first modes of miners, for commands such as `init` and `evaluate`. A mode is normally sent to the running
 * mesh. Here the node is stopped and is the only member, so the signed settings are written straight into its home.
 */
import { minerAddress } from '../../../codec/chain/address.ts';
import type { ActorId } from '../../../domain/ids.ts';
import type { MinerMode } from '../../../domain/modes/mode.ts';
import type { Identity } from '../../../ports/identity.ts';
import type { HomePaths } from '../../base/home/home.ts';
import { readSettings, writeSettings } from '../../base/messaging/settings-file.ts';
import { nameAndSubjectOf, signCommand } from '../../base/messaging/signed-commands.ts';
import { MODE } from './miner-modes.ts';

/** Replaces the home's settings. Members that join later learn the mode from this node. */
export function startInWatchMode(paths: HomePaths, operator: Identity, miners: readonly ActorId[]): Promise<void> {
	const sign = (miner: ActorId): Uint8Array =>
		signCommand(operator, MODE, { subject: minerAddress(miner), value: { mode: 'watch' }, version: 0 });
	return writeSettings(paths, miners.map(sign));
}

/**
 * Keeps the home's other settings. A miner that was once removed may still have a mode among them. The higher version
 * wins, so the new settings take the wall time as theirs.
 */
export async function addModes(
	paths: HomePaths,
	operator: Identity,
	miners: readonly ActorId[],
	setting: MinerMode,
	wallMs: number,
): Promise<void> {
	const sign = (miner: ActorId): Uint8Array =>
		signCommand(operator, MODE, { subject: minerAddress(miner), value: setting, version: wallMs });
	await writeSettings(paths, [...((await readSettings(paths)) ?? []), ...miners.map(sign)]);
}

/** Whether the operator has ever set the miner's mode, as far as the home of a stopped node knows. */
export async function hasStoredMode(paths: HomePaths, miner: ActorId): Promise<boolean> {
	const settings = ((await readSettings(paths)) ?? []).map(nameAndSubjectOf);
	return settings.some((one) => one?.name === MODE.name && one.subject === minerAddress(miner));
}
