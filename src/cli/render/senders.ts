/** The output of `roster miner senders`. */

import { PROGRAM_KINDS, TOOLS, type Tool } from '../../domain/program-kinds.ts';
import { firstFundsFil, type OwnerSteps } from '../../node/entry/miners.ts';
import { PROGRAMS } from '../../node/entry/programs.ts';
import { countOf } from '../../text/format.ts';
import { minersText } from '../../text/lists.ts';

/** `terminate_sectors` accepts the same callers as `submit_windowed_post` (builtin-actors, actors/miner/src/lib.rs). */
const SENDER_POWER =
	"Before the owner signs: whoever has a control address's key can terminate the miner's sectors. Guard these keys and their backups (docs/threat-model.md#what-a-senders-key-can-do).";

export interface SenderRow extends Partial<OwnerSteps> {
	readonly miner: string;
	readonly sender: string;
	/** Null if the key is not in this directory. */
	readonly keyFile: string | null;
	readonly created: boolean;
	readonly inRoster: boolean;
	/** The tool of the miner software. Absent if that is unknown. */
	readonly tool?: Tool | undefined;
}

export interface SendersReport {
	readonly keys: string;
	readonly miners: readonly SenderRow[];
	/** What the operator must still do on this node. */
	readonly steps: readonly string[];
}

/** `changes` says what the command changed besides the key files. */
export function renderSenders({ keys, miners, steps }: SendersReport, changes: readonly string[]): string {
	const created = miners.filter((row) => row.created).length;
	const waiting = miners.filter((row) => !row.inRoster).map(({ miner }) => miner);
	return [
		...(created > 0 ? [`Created ${countOf(created, 'key file')} in ${keys}. Back them up before they get funds.`] : []),
		...changes,
		...ownerLines(miners),
		...(steps.length > 0 ? ['', 'On this node:', ...steps.map((step) => `  ${step}`)] : []),
		'',
		waiting.length > 0
			? `The roster has no sender yet for ${minersText(waiting)}. Repeat this command after the steps above.`
			: `The roster has a sender for ${miners.length === 1 ? miners[0]?.miner : `all ${miners.length} miners`}.`,
		'This command never makes a miner send. `poster-node mode` shows and changes the modes.',
	]
		.join('\n')
		.trimStart();
}

/**
 * What the miners' owners have yet to do. A row's `fund` is the command that sends the sender its first FIL, and its
 * `control` is the one that makes it a control address. Each is unset once it is no longer needed.
 */
function ownerLines(rows: readonly SenderRow[]): string[] {
	const fundCommands = rows.flatMap(({ fund, miner }) => (fund ? `${fund}    # ${miner}` : []));
	const byOwner = [...Map.groupBy(rows, ({ owner }) => owner).values()].flat();
	const controlCommands = byOwner.flatMap(({ control, owner }) => (control ? `${control}    # owner ${owner}` : []));
	const notes = [...Map.groupBy(rows, ({ warning }) => warning)].flatMap(([warning, group]) =>
		warning ? `Note on ${minersText(group.map(({ miner }) => miner))}: ${warning}` : [],
	);
	const programSteps = PROGRAM_KINDS.flatMap((kind) => {
		const senders = rows.filter(({ tool, control }) => tool === TOOLS[kind] && control);
		return PROGRAMS[kind].senderSteps?.(senders) ?? [];
	});
	const totalFil = rows.reduce((sum, { fund, tool }) => sum + (fund ? firstFundsFil(tool) : 0), 0);
	return [
		...block(`Send ${totalFil} FIL in all, from any wallet, and wait until it has arrived:`, fundCommands),
		...programSteps.flatMap(({ title, lines }) => block(title, lines)),
		...(controlCommands.length > 0 ? ['', SENDER_POWER] : []),
		...block(
			'Let each owner add its senders as control addresses. The commands keep the current ones:',
			controlCommands,
		),
		...notes,
	];
}

function block(title: string, lines: readonly string[]): string[] {
	return lines.length === 0 ? [] : ['', title, ...lines.map((line) => `  ${line}`)];
}
