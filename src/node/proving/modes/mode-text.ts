/**
 * Says what the mesh does for a miner. `mode`, `status` and the dashboard all show this text, so they cannot disagree.
 *
 * Example: an active miner whose sender has lost its key gets "active, but the mesh cannot send now", and then the cause.
 */
import { limits } from '../../../domain/limits.ts';
import { sendsNothing } from '../../../domain/modes/mode.ts';
import { isSetToSendFirst, standbyEpochsOf } from '../../../domain/modes/standby.ts';
import type { ModeRow } from './miner-modes.ts';

export interface ModeText {
	/** The mode in effect, such as "active". */
	readonly name: string;
	/** Follows the name, if that alone would mislead. */
	readonly note?: string | undefined;
	/** Set if the operator has something to do. The text says what. */
	readonly needsAction?: boolean;
	/** Whole sentences. They do not name the miner, so that miners in the same state can share them. */
	readonly text: string;
}

export function modeText(row: ModeRow): ModeText {
	const { mode, senderRefused, proverFault, provingOff } = row;
	if (row.known === false)
		return { name: 'not known yet', text: 'This node sends nothing until it has synced with a peer.' };
	if (row.lacksChainNode)
		return { name: mode, note: 'which has no effect without a chain node', text: 'The mesh proves only on request.' };
	const obstacle = senderRefused ?? proverFault;
	if (obstacle !== undefined && !sendsNothing(mode)) {
		const note = `but the mesh cannot ${senderRefused === undefined ? 'prove' : 'send'} now`;
		return { name: mode, note, needsAction: true, text: obstacle };
	}
	const usual = sendsNothing(mode) ? passiveText(row) : sendingText(row);
	if (provingOff === undefined || mode === 'active') return usual;
	const note = 'but your miner software has its WindowPoSt off';
	return { ...usual, note, needsAction: true, text: `${usual.text} ${provingOff}` };
}

function passiveText({ mode, onlyWatched, sender }: ModeRow): ModeText {
	const duty = 'so your miner software must send the proofs';
	if (mode === 'shadow' && !onlyWatched)
		return {
			name: mode,
			text: `The mesh sends nothing, ${duty}${sender === null ? ' (the miner has no sender)' : ''}.`,
		};
	const text = `The mesh follows the miner and proves only on request, ${duty}.`;
	return { name: 'watch', ...(onlyWatched && { note: 'until the mesh has a prover' }), text };
}

function sendingText(row: ModeRow): ModeText {
	const { mode, oldWindowPost, rescuedFrom, borrowed } = row;
	const setting = { ...row, beforeCloseEpochs: row.beforeCloseEpochs ?? limits.standbyEpochs };
	const epochs = standbyEpochsOf(setting, oldWindowPost?.state);
	const timing = epochs === undefined ? 'The mesh sends every proof.' : standbyText(epochs, row.sendsFirst);
	const text = borrowed ? `${timing} The sender is borrowed.` : timing;
	if (rescuedFrom !== undefined)
		return { name: mode, note: 'as a rescue', text: `${text} The mode before the rescue was ${rescuedFrom}.` };
	if (mode === 'standby') {
		if (row.sendsFirst || isSetToSendFirst(setting.beforeCloseEpochs))
			return { name: mode, note: 'sending first', text };
		const isEarly = setting.beforeCloseEpochs > limits.standbyEpochs;
		return { name: isEarly ? `standby from ${epochs} epochs before the close` : mode, text };
	}
	if (oldWindowPost?.missing !== undefined) {
		const note = 'but the take-over is not finished';
		return { name: mode, note, needsAction: true, text: `${oldWindowPost.missing} ${text}` };
	}
	const isOff = oldWindowPost?.state === 'off';
	return { name: mode, text: isOff ? `${text} The take-over is finished: the old WindowPoSt is off.` : text };
}

/** `epochs` is the `--before-close` that applies. `sendsFirst` is the reason why standby does not wait now. */
function standbyText(epochs: number, sendsFirst: string | undefined): string {
	const usual = `what your miner software has not landed, from ${Math.min(epochs, limits.standbyEpochs)} epochs before the close`;
	if (isSetToSendFirst(epochs)) {
		const now = sendsFirst === undefined ? '' : ` For now it ${sendsFirst}.`;
		return `The mesh sends each fully proven batch first, and otherwise ${usual}.${now}`;
	}
	if (sendsFirst !== undefined) return `The mesh ${sendsFirst}.`;
	return `The mesh sends ${usual}${epochs > limits.standbyEpochs ? `, or from ${epochs} for a fully proven batch` : ''}.`;
}
