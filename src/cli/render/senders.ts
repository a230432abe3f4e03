/** The output of `roster miner senders`. */
import { minersText } from '../../domain/miner-list.ts';
import { countOf } from '../../domain/text.ts';
import { FIRST_FUNDS_FIL, type OwnerSteps } from '../../node/setup/senders/owner-steps.ts';

export interface SenderRow extends Partial<OwnerSteps> {
	readonly miner: string;
	readonly sender: string;
	/** Null if the key is not in this directory. */
	readonly keyFile: string | null;
	readonly created: boolean;
	readonly inRoster: boolean;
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
	const open = miners.filter(({ fund, control }) => fund || control);
	return [
		...(created > 0 ? [`Created ${countOf(created, 'key file')} in ${keys}. Back them up before they get funds.`] : []),
		...changes,
		...[...Map.groupBy(open, ({ owner }) => owner)].flatMap(([owner, rows]) => ownerLines(`${owner}`, rows)),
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

function ownerLines(owner: string, rows: readonly SenderRow[]): string[] {
	const funds = rows.flatMap(({ fund, miner }) => (fund ? `${fund}    # ${miner}` : []));
	const controls = rows.flatMap(({ control }) => control ?? []);
	const block = (title: string, commands: readonly string[]): string[] =>
		commands.length === 0 ? [] : [`  ${title}`, ...commands.map((command) => `    ${command}`)];
	return [
		'',
		`Owner ${owner} of ${minersText(rows.map(({ miner }) => miner))}:`,
		...block(
			`Send ${funds.length * FIRST_FUNDS_FIL} FIL in all, from any wallet, and wait until it has arrived:`,
			funds,
		),
		...block('Add the senders as control addresses. The commands keep the current ones:', controls),
		...[...new Set(rows.flatMap(({ warning }) => warning ?? []))].map((warning) => `  Note: ${warning}`),
	];
}
