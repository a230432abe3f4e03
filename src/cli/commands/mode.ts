/**
 * `mode` shows or changes what the mesh sends for a miner.
 *
 * It also starts and ends a rescue, in which the mesh sends the proofs while the miner software cannot. For a miner
 * without a working sender, --borrow takes a key of the full node's wallet (roster-borrow.ts). The new setting records
 * the earlier mode as `rescuedFrom`, and the command prints the way back. A change to watch or shadow mode gives the
 * borrowed key back.
 */

import { actorIdOfAddress } from '../../codec/chain/address.ts';
import { isPosterError, PosterError } from '../../domain/errors.ts';
import type { ActorId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import { type MinerMode, MODES, sendsNothing } from '../../domain/mode.ts';
import { type EarlierSetting, wayBack } from '../../domain/rescue.ts';
import { withoutSender } from '../../domain/roster.ts';
import { parseMinerList } from '../../node/entry/home.ts';
import { type Delivery, inOneVersion, MODE, type ModeRow, withSender } from '../../node/entry/roster.ts';
import { mapAtOnce } from '../../ports/semaphore.ts';
import { minersText } from '../../text/lists.ts';
import { connectControl } from '../control-client.ts';
import { chosenMiners, isSeveral, type MinersOptions } from '../for-miners.ts';
import { forecastWarnings } from '../forecast-warnings.ts';
import { commandToPaste, deliveryText, type SigningOptions, sendOperatorCommand } from '../operator.ts';
import { printJson, printRemark, printResult, printText } from '../output.ts';
import { editRoster, known, requireUpgradedMembers } from '../roster-edit.ts';
import { type Borrowing, borrowKeys } from './roster-borrow.ts';

interface ModeOptions extends SigningOptions, MinersOptions {
	readonly beforeClose?: number;
	readonly borrow?: boolean;
	readonly tokenFile?: string;
}

/** Release 0.6 is the first that knows watch mode. */
const WATCH_MINOR = 6;
const BORROW_EXAMPLE = 'For example: `poster-node mode f01000 active --borrow`.';

/** `words` holds the miners and the mode, in any order. */
export async function mode(options: ModeOptions, words: readonly string[]): Promise<void> {
	const given = words.map((word) => word.trim().toLowerCase());
	const name = MODES.find((each) => given.includes(each));
	const rest = given.filter((word) => word !== name);
	if (rest.some((word) => /^\D*$/.test(word) && word !== 'all')) {
		throw usage('the mode must be watch, shadow, standby or active');
	}
	if (options.beforeClose !== undefined && name !== 'standby') throw usage('--before-close applies only to standby');
	if (options.borrow && (name === undefined || sendsNothing(name)))
		throw usage('--borrow applies only to active and standby', BORROW_EXAMPLE);
	if (options.tokenFile !== undefined && !options.borrow) throw usage('--token-file needs --borrow', BORROW_EXAMPLE);
	const wanted = wantedMiners(rest, options.miner);
	const rows = await chosenMiners(await connectControl(options.home), wanted).catch(toUsageError);
	if (name === undefined) return printResult(options.json, { miners: rows }, () => describeModes(rows));
	if (wanted === undefined && rows.length > 1) {
		throw usage(`name the miners, or all ${rows.length}`, `For example: \`poster-node mode all ${name}\`.`);
	}
	const apply = options.borrow ? borrowAndChange : change;
	await apply({ ...options, ...(wanted && { miner: wanted }) }, rows, name);
}

/**
 * The operator uses --borrow to rescue a deadline. If one miner gets no key, we still change the mode of the others,
 * and report the failure afterwards.
 */
async function borrowAndChange(options: ModeOptions, rows: readonly ModeRow[], name: MinerMode['mode']): Promise<void> {
	const borrowing = await borrowKeys({ ...options, miner: rows.map(({ miner }) => actorIdOfAddress(miner)) });
	if (!options.json) for (const line of borrowing.lines) printText(line);
	// A miner that keeps a refused sender changes its mode too, so that it sends as soon as that sender is repaired.
	const ready = borrowing.rows.filter(({ sender }) => sender !== null);
	if (ready.length > 0) await change(options, ready, name, borrowing);
	if (borrowing.failure !== undefined) throw borrowing.failure;
}

/** Empty means all miners. Undefined means that the command names none. */
function wantedMiners(words: readonly string[], flag?: readonly ActorId[]): readonly ActorId[] | undefined {
	if (words.includes('all')) return [];
	return words.length === 0 ? flag : [...(flag ?? []), ...parseMinerList(words.join(';'))];
}

/** Scripts know this error of `mode` by the code `usage`. */
function toUsageError(error: unknown): never {
	throw isPosterError(error, 'unknown-miner') ? usage(error.message, error.advice) : error;
}

/** Checks every miner before it changes one. */
async function change(
	options: ModeOptions,
	rows: readonly ModeRow[],
	name: MinerMode['mode'],
	borrowing?: Borrowing,
): Promise<void> {
	const senderless = rows.flatMap(({ miner, sender }) => (sender === null ? miner : []));
	if (senderless.length > 0 && !sendsNothing(name)) {
		const advice =
			'Nothing was changed. Add senders with `poster-node roster miner senders --miner all`, then repeat this command. In an emergency, repeat it with --borrow, which uses keys of the full node.';
		const verb = senderless.length === 1 ? 'has' : 'have';
		throw usage(`${name} mode needs a sender, and ${minersText(senderless)} ${verb} none`, advice);
	}
	// With --borrow we skip the forecast: a rescue must not wait, and the forecast does not know the new sender yet.
	const risks = borrowing === undefined ? await risksOf(options, rows, name) : [];
	for (const risk of risks) printRemark(`Warning: ${risk}`);
	const changed = await mapAtOnce(rows, limits.minersPerCommand, async (row) => {
		const beforeCloseEpochs = options.beforeClose ?? row.beforeCloseEpochs ?? limits.standbyEpochs;
		const setting: MinerMode = name === 'standby' ? { mode: name, beforeCloseEpochs } : { mode: name };
		const { borrowed, ownSender } = row;
		// An operator who has switched the program's WindowPoSt off is taking over, and does not mean to go back.
		const isTakeOver = name === 'active' && row.provingOff !== undefined;
		const isRescue = !sendsNothing(name) && (borrowing !== undefined || (row.needsRescue && !isTakeOver));
		const rescuedFrom = isRescue ? earlierMode(row) : undefined;
		// A new setting replaces the old one as a whole, so it must repeat what is needed to end a rescue.
		const kept = {
			...(borrowed && { borrowed }),
			...(ownSender && { ownSender }),
			...(rescuedFrom && { rescuedFrom }),
		};
		const delivery = await setMode(options, row.miner, { ...setting, ...kept });
		// The printed row already shows the sender that `giveKeysBack` restores below.
		const returned = borrowed &&
			sendsNothing(name) && { sender: ownSender ?? null, borrowed: undefined, ownSender: undefined };
		return { ...row, beforeCloseEpochs: null, ...setting, rescuedFrom, ...returned, ...delivery };
	});
	if (sendsNothing(name)) await giveKeysBack(options, rows);
	// The miners whose proofs the mesh takes over, each with the mode to go back to.
	const taken = rows.flatMap((row, index): EarlierSetting[] => {
		const isTakenOver = name === 'active' && sendsNothing(row.mode);
		const earlier = changed[index]?.rescuedFrom ?? (isTakenOver ? row.mode : undefined);
		return earlier === undefined ? [] : [{ ...row, mode: earlier }];
	});
	const back = taken.length > 0 ? wayBack(taken, (args, kind) => commandToPaste(options, args, kind)) : undefined;
	if (options.json) {
		const warnings = risks.length > 0 ? risks : borrowing?.warnings;
		const result = isSeveral(options) ? { miners: changed } : changed[0];
		// A command that fails prints only its error.
		if (!borrowing?.failure) printJson({ ...result, warnings, powers: borrowing?.powers, wayBack: back?.commands });
		return;
	}
	const unreached = [...new Set(changed.flatMap((row) => row.unreached))];
	const applied = changed[0]?.applied.filter((member) => !unreached.includes(member)) ?? [];
	printText(describeModes(changed.map((row) => ({ ...row, known: true }))));
	printText(deliveryText({ applied, unreached }));
	if (unreached.length > 0) {
		printText('A node that is down gets the mode when it returns. A submitter of release 0.1 is always active.');
	}
	if (changed.some(({ rescuedFrom }) => rescuedFrom)) {
		printText('Once the mesh has landed a whole deadline, a warning says so. `poster-node status` lists it too.');
	}
	if (back !== undefined) printText(back.advice);
}

/** The mode to return to after a rescue. A further change during the rescue keeps the original one. */
function earlierMode(row: ModeRow): MinerMode['rescuedFrom'] {
	return row.rescuedFrom ?? (row.mode === 'active' ? undefined : row.mode);
}

async function risksOf(
	options: ModeOptions,
	rows: readonly ModeRow[],
	name: MinerMode['mode'],
): Promise<readonly string[]> {
	const modes = Object.fromEntries(rows.map(({ miner }) => [miner, name]));
	const risks = await forecastWarnings(await connectControl(options.home), { modes });
	const stranded = rows.flatMap(({ miner, isPartlySent }) => (isPartlySent && sendsNothing(name) ? miner : []));
	if (stranded.length === 0) return risks;
	const borrow = rows.some(({ borrowed }) => borrowed) ? ' --borrow' : '';
	const command = commandToPaste(options, `mode ${stranded.join()} standby${borrow}`);
	return [
		`the mesh has sent only part of the open deadline of ${minersText(stranded)}, so the chain may refuse the rest from your miner software. Run \`${command}\` now, and change the mode once that deadline has landed.`,
		...risks,
	];
}

/** Replaces each borrowed sender in the roster with the miner's earlier sender, or with none. */
async function giveKeysBack(options: ModeOptions, rows: readonly ModeRow[]): Promise<void> {
	const borrowers = rows.filter(({ borrowed }) => borrowed);
	if (borrowers.length === 0) return;
	const entries = borrowers.map(({ miner, ownSender }) => ({
		...withoutSender(actorIdOfAddress(miner)),
		...(ownSender && { sender: ownSender }),
	}));
	const { text } = await editRoster(options, {
		what: `gave back the borrowed sender of ${minersText(borrowers.map(({ miner }) => miner))}`,
		evolve: (roster) => inOneVersion(roster, entries, withSender),
	});
	if (!options.json) printText(text);
}

/** An older member would ignore watch mode, and keep proving or sending. */
export async function setMode(options: SigningOptions, miner: string, setting: MinerMode): Promise<Delivery> {
	if (setting.mode === 'watch') await requireUpgradedMembers(await known(options.home), WATCH_MINOR);
	return sendOperatorCommand(options, MODE, miner, setting);
}

/** One line for each group of miners with the same setting. The line names all of them. */
function describeModes(rows: readonly ModeRow[]): string {
	const groups = [...Map.groupBy(rows, (row) => describeMode({ ...row, miner: '' }))];
	return groups.map(([text, group]) => `${group.map(({ miner }) => miner).join(', ')}${text}`).join('\n');
}

export function describeMode({
	miner,
	mode: name,
	beforeCloseEpochs,
	sender,
	borrowed,
	known: isKnown,
	provingOff,
	onlyWatched,
	senderRefused,
	sendsFirst,
}: ModeRow): string {
	if (isKnown === false) return `${miner}: not known yet. This node sends nothing until it has synced with a peer.`;
	if (senderRefused !== undefined && !sendsNothing(name)) {
		const next = borrowed ? '' : ' In an emergency, set the mode again with --borrow.';
		return `${miner}: ${name}, but the mesh cannot send now. ${senderRefused.replace(/\.?$/, '.')}${next}`;
	}
	const meaning = {
		watch: 'follows the miner and proves only on request, so your miner software must send the proofs',
		shadow: `sends nothing, so your miner software must send the proofs${sender === null ? ' (the miner has no sender)' : ''}`,
		standby:
			sendsFirst ?? `sends what your miner software has not landed, from ${beforeCloseEpochs} epochs before the close`,
		active: 'sends every proof',
	};
	const warning = provingOff === undefined || name === 'active' ? '' : `\nWarning: ${provingOff}`;
	const shown = onlyWatched && name === 'shadow' ? 'watch, until the mesh has a prover' : name;
	return `${miner}: ${shown}. The mesh ${meaning[name]}.${borrowed ? ' The sender is borrowed.' : ''}${warning}`;
}

function usage(message: string, advice = 'For example: `poster-node mode f01000 standby`.'): PosterError {
	return new PosterError('usage', message, { advice });
}
