/**
 * Writes the reason of a safe verdict.
 *
 * Invariant: the text claims only what the mesh has tested, and names what it cannot test.
 *
 * Example: an active miner gets "The mesh can prove every sector and send the proofs." One whose Curio uses the mesh
 * gets "The mesh can prove every sector. Curio must request and send the proofs, which only a deadline can test."
 */

import { isSetToSendFirst } from '../../../domain/modes/standby.ts';
import { hasConfig, unreadText } from '../../programs/common/setup.ts';
import { isFaulty } from '../alarms/faults.ts';
import type { Verdict } from './api.ts';
import { probersOf, softwareOf } from './miner-software.ts';
import type { AttachedSoftware } from './path/attached-software.ts';
import type { MinerPath } from './path/miner-path.ts';
import { isSubmitting, isUnfollowed } from './path/situation.ts';
import { unwatchedParts } from './software-machines.ts';

const ON_RESERVE = ' The deadlines fit only with a reserve slot.';

export function safeReason(
	path: MinerPath,
	canProve: boolean,
	isOnReserve: boolean,
): Pick<Verdict, 'reason' | 'awaitsRequest'> {
	const attached = path.requesters();
	const software = attached.find(({ isUntested }) => isUntested) ?? attached[0];
	const faultySectors = path.incidents.filter(isFaulty).map(({ detail }) => ` ${detail}`);
	// Each part after the first is empty or begins with a space.
	const reason = [
		abilityText(path, canProve),
		attachedText(path, software),
		...unwatchedParts(path.situation, path.miner).map((sentence) => ` ${sentence}`),
		isOnReserve ? ON_RESERVE : '',
		...faultySectors,
	].join('');
	return { reason, ...(software?.isUntested && { awaitsRequest: true }) };
}

/** Says what the mesh cannot check about the miner software before a deadline. */
function attachedText(path: MinerPath, software: AttachedSoftware | undefined): string {
	if (software === undefined) return path.situation.modeOf(path.miner) === 'active' ? '' : softwareText(path);
	const { name } = software.program;
	if (software.isUntested) return ` ${name} has sent no request since the adapter started, so its setup is untested.`;
	const unread = hasConfig(software.setup) ? '' : ` Its settings are unknown.${unreadText(software.setup)}`;
	return ` ${name} must request and send the proofs, which only a deadline can test.${unread}`;
}

/** For a program whose proofs do not depend on the mesh. */
function softwareText(path: MinerPath): string {
	const { kind, program, setup } = softwareOf(path);
	// If the mesh is always first, no proof is ever late, and only a probe can show a failure.
	const isFirst = isSetToSendFirst(path.situation.standbyEpochs(path.miner) ?? 0);
	const failure = `so its failure ${isFirst ? 'goes unnoticed while the mesh sends first' : 'shows only as a late proof'}`;
	if (kind === undefined)
		return ` The mesh does not know which miner software you run, and does not check it, ${failure}. \`poster-node doctor\` says how to record it.`;
	const duty = isFirst
		? 'sends after the mesh, so no deadline tests it'
		: 'must send the proofs, which only a deadline can test';
	const sentences = [` ${program.name} ${duty}.`];
	if (probersOf(path, 'caller-process').length === 0)
		sentences.push(`No [[miner_software]] entry names its API, ${failure}.`);
	else if (probersOf(path, 'caller-full-node').length === 0)
		sentences.push('No [[miner_software]] entry names its full node.');
	if (!hasConfig(setup)) sentences.push(`Its settings are unknown.${unreadText(setup)}`);
	return sentences.join(' ');
}

function abilityText(path: MinerPath, canProve: boolean): string {
	const { situation, miner, summary } = path;
	const sectors = summary?.faulty ? 'every sector that is not faulty' : 'every sector';
	if (!canProve) return `The mesh finds a usable copy of ${sectors}.`;
	if (isSubmitting(situation, miner)) return `The mesh can prove ${sectors} and send the proofs.`;
	if (isUnfollowed(situation, miner))
		return 'The mesh can prove on request. Without a chain node it cannot see the deadlines or the power.';
	if (path.members('storage').length === 0) return 'The mesh can prove on request, but reads no sectors itself.';
	return `The mesh can prove ${sectors}.`;
}
