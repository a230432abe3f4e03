/**
 * In a rescue, the miner software is about to miss a deadline, and the operator changes the mode so that the mesh sends
 * the proofs. The way back restores the earlier mode. This file words the commands for both, so that notifications,
 * `status`, the dashboard and `doctor` give the same advice.
 */

import { type FullNodeProgram, tokenCommand } from '../monitoring/setup.ts';
import type { MinerMode } from './mode.ts';

/** What the mesh has for a deadline that the miner software will miss. */
export interface RescueState {
	/** False without a sender that can send now. The rescue then borrows a key. */
	readonly hasSender: boolean;
	/** The proofs that the open deadline still lacks on chain. Absent if no open deadline lacks a proof. */
	readonly proofs?: { readonly ready: number; readonly due: number };
	/** True if the mesh cannot finish all those proofs before the close. */
	readonly isLate?: boolean;
	/** A running member that has an operator key, or null. */
	readonly member?: string | null;
	/** A member that can sign. If `member` is null, the command must run there, with a spare operator key. */
	readonly signer?: string;
	/** True if the command runs in the home of the packaged service. */
	readonly needsSudo?: boolean;
	/**
	 * Set if the miner software may still prove more sectors than the mesh can. The command then sets standby mode
	 * instead of active mode, which leaves that software time.
	 */
	readonly standsBy?: true;
}

/** `miners` is a list such as "f01000,f01001". */
export function rescueCommand(miners: string, { hasSender, needsSudo, standsBy }: RescueState): string {
	const mode = standsBy ? 'standby' : 'active';
	return `${needsSudo ? 'sudo ' : ''}poster-node mode ${miners} ${mode}${hasSender ? '' : ' --borrow'}`;
}

/**
 * Says whether the mesh's proofs are ready, and gives the command that sends them. It says which deadline they are for,
 * because the alarm may be about one that has closed.
 */
export function rescueAdvice(miners: string, state: RescueState): string {
	const { hasSender, proofs, member = "the operator's machine", signer } = state;
	const place = member ?? `${signer}, and add --operator-key with the file of your spare key`;
	const borrowing = hasSender ? '' : ' The mesh then signs with a key that the miner already uses.';
	const run = `run \`${rescueCommand(miners, state)}\` on ${place}.${borrowing}`;
	if (proofs === undefined) return `To let the mesh send the next proofs, ${run}`;
	if (state.isLate)
		return `A rescue is too late for some proofs of the open deadline. To save what it can, and the next deadlines, ${run}`;
	const { ready, due } = proofs;
	const all = due === 1 ? 'the proof' : `the ${due} proofs`;
	const them = due === 1 ? 'it' : 'them';
	if (ready === due) return `The mesh has ${all} ready for the open deadline. To send ${them}, ${run}`;
	if (ready > 0) return `The mesh has ${ready} of ${all} ready for the open deadline. To finish and send them, ${run}`;
	return `The mesh has not made ${all} for the open deadline yet. To make and send ${them}, ${run}`;
}

/**
 * How to give a command an API token with more permissions. A bare token is used for the first configured full node.
 * For a fallback, the file must also hold `label`, that full node's address.
 */
export function tokenFileAdvice(
	{
		program,
		label,
		isFirst,
	}: { readonly program: FullNodeProgram | undefined; readonly label: string; readonly isFirst: boolean },
	permission: 'write' | 'sign',
): string {
	const address = isFirst ? '' : ` Put ":${label}" right after it in the file.`;
	return `Add --token-file FILE to the command. \`${tokenCommand(program, permission)}\` on that full node prints the token.${address}`;
}

/** A miner, with the mode that it had before the mesh began to send. */
export interface EarlierSetting extends Pick<MinerMode, 'mode' | 'ownSender'> {
	readonly miner: string;
	/** Its software still proves, but has skipped sectors that the mesh could read. */
	readonly hasSkipped?: boolean | undefined;
}

/** Turns arguments into a whole command. Only a command that the operator signs takes `--operator-key`. */
export type Spell = (args: string, kind?: 'unsigned') => string;

/**
 * The commands that return the miners to their earlier modes, in order. Standby mode comes first, because it covers the
 * deadline that is open when the miner software returns.
 */
export function wayBack(
	earlier: readonly EarlierSetting[],
	spell: Spell,
): { readonly commands: readonly string[]; readonly advice: string } {
	const modeCommand = (group: readonly EarlierSetting[], mode: string): string =>
		spell(`mode ${group.map(({ miner }) => miner).join()} ${mode}`);
	const quoted = (commands: readonly string[]): string => commands.map((command) => `\`${command}\``).join(' and ');
	const { standby = [], ...others } = Object.groupBy(earlier, ({ mode }) => mode);
	const toStandby = modeCommand(earlier, 'standby');
	const toEarlierModes = Object.entries(others).map(([mode, group]) => modeCommand(group, mode));
	// Watch and shadow mode need no sender, so setting them gives a borrowed key back. A miner that stays in standby mode
	// keeps that key until a further command restores the mesh's own sender.
	const toOwnSenders = standby.flatMap(({ miner, ownSender }) =>
		ownSender === undefined ? [] : spell(`roster miner sender ${miner} ${ownSender}`),
	);
	const advice = [
		earlier.some(({ hasSkipped }) => hasSkipped)
			? `The way back: only when you have repaired the cause of the skips, run \`${spell('sectors forget', 'unsigned')}\` and \`${toStandby}\`. Your miner software then sends the proofs again.`
			: `The way back: when your miner software proves again, run \`${toStandby}\`, or both may pay for a proof.`,
		toEarlierModes.length > 0 ? `Six minutes after it has landed a deadline, run ${quoted(toEarlierModes)}.` : [],
		toOwnSenders.length > 0 ? `Once the mesh's own sender is repaired, run ${quoted(toOwnSenders)}.` : [],
	];
	return { commands: [toStandby, ...toEarlierModes, ...toOwnSenders], advice: advice.flat().join(' ') };
}
