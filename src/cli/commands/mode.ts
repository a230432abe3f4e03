/** `mode` shows or changes what the mesh sends for a miner. */

import { minerAddress } from '../../codec/address.ts';
import { PosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import { type MinerMode, MODES, sendsNothing } from '../../domain/mode.ts';
import { parseMiner } from '../../domain/values.ts';
import type { Delivery } from '../../node/base/messaging/operator-commands.ts';
import { MODE, type ModeRow } from '../../node/proving/modes/miner-modes.ts';
import { connectControl } from '../control-client.ts';
import { deliveryText, type SigningOptions, sendOperatorCommand } from '../operator.ts';
import { printJson, printText } from '../output.ts';
import { known, requireUpgradedMembers } from '../roster-edit.ts';

interface ModeOptions extends SigningOptions {
	readonly beforeClose?: number;
}

/** Release 0.6 is the first that knows watch mode. */
const WATCH_MINOR = 6;

/** `words` holds the miner and the mode, in either order. */
export async function mode(options: ModeOptions, words: readonly (string | undefined)[]): Promise<void> {
	const given = words.flatMap((word) => word?.trim().toLowerCase() ?? []);
	const name = MODES.find((each) => given.includes(each));
	const [miner, ...extra] = given.filter((word) => word !== name);
	if (extra.length > 0 || /^\D*$/.test(miner ?? '0')) throw usage('the mode must be watch, shadow, standby or active');
	if (options.beforeClose !== undefined && name !== 'standby') throw usage('--before-close applies only to standby');
	const address = miner === undefined ? undefined : minerAddress(parseMiner(miner));
	const node = await connectControl(options.home);
	const { miners: all } = await node.get<{ miners: readonly ModeRow[] }>('/modes');
	const miners = all.filter((row) => address === undefined || row.miner === address);
	const [row] = miners;
	if (row === undefined)
		throw usage(`the roster has no miner ${address ?? 'yet'}`, 'Add it with `poster-node roster miner add`.');
	if (name === undefined) return options.json ? printJson({ miners }) : printText(miners.map(describeMode).join('\n'));
	if (miners.length > 1) throw usage(`name one of the miners: ${miners.map((each) => each.miner).join(', ')}`);
	const beforeCloseEpochs = options.beforeClose ?? row.beforeCloseEpochs ?? limits.standbyEpochs;
	await change(options, row, name === 'standby' ? { mode: name, beforeCloseEpochs } : { mode: name });
}

async function change(options: ModeOptions, row: ModeRow, setting: MinerMode): Promise<void> {
	if (row.sender === null && !sendsNothing(setting.mode)) {
		const advice = `Run \`poster-node mode ${row.miner} ${row.mode}\`, add one with \`poster-node roster miner sender\`, then repeat this command.`;
		throw usage(`${setting.mode} mode needs a sender, and ${row.miner} has none`, advice);
	}
	const delivery = await setMode(options, row.miner, setting);
	const changed = { ...row, beforeCloseEpochs: null, ...setting };
	if (options.json) return printJson({ ...changed, ...delivery });
	printText(`${describeMode({ ...changed, known: true })}\n${deliveryText(delivery)}`);
	if (delivery.unreached.length > 0) {
		printText('A node that is down gets the mode when it returns. A submitter of release 0.1 is always active.');
	}
}

/** An older member would ignore watch mode, and keep proving or sending. */
export async function setMode(options: SigningOptions, miner: string, setting: MinerMode): Promise<Delivery> {
	if (setting.mode === 'watch') await requireUpgradedMembers(await known(options.home), WATCH_MINOR);
	return sendOperatorCommand(options, MODE, miner, setting);
}

export function describeMode({ miner, mode: name, beforeCloseEpochs, sender, known: isKnown }: ModeRow): string {
	if (isKnown === false) return `${miner}: not known yet. This node sends nothing until it has synced with a peer.`;
	const meaning = {
		watch: 'follows the miner and proves only on request, so another system must submit the proofs',
		shadow: `sends nothing, so another system must submit the proofs${sender === null ? ' (the miner has no sender)' : ''}`,
		standby: `sends what the other system has not landed, from ${beforeCloseEpochs} epochs before the close`,
		active: 'sends every proof',
	};
	return `${miner}: ${name}. The mesh ${meaning[name]}.`;
}

function usage(message: string, advice = 'For example: `poster-node mode f01000 standby`.'): PosterError {
	return new PosterError('usage', message, { advice });
}
