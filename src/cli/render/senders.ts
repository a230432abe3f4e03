/** The output of `roster miner senders`. */

import type { Tool } from '../../domain/setup.ts';
import { firstFundsFil, type OwnerSteps } from '../../node/entry/miners.ts';
import { countOf } from '../../text/format.ts';
import { minersText } from '../../text/lists.ts';
import { shellCommand } from '../../text/shell.ts';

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

function ownerLines(rows: readonly SenderRow[]): string[] {
	const funds = rows.flatMap(({ fund, miner }) => (fund ? `${fund}    # ${miner}` : []));
	const byOwner = [...Map.groupBy(rows, ({ owner }) => owner).values()].flat();
	const controls = byOwner.flatMap(({ control, owner }) => (control ? `${control}    # owner ${owner}` : []));
	const notes = [...Map.groupBy(rows, ({ warning }) => warning)].flatMap(([warning, group]) =>
		warning ? `Note on ${minersText(group.map(({ miner }) => miner))}: ${warning}` : [],
	);
	const totalFil = rows.reduce((sum, { fund, tool }) => sum + (fund ? firstFundsFil(tool) : 0), 0);
	return [
		...block(`Send ${totalFil} FIL in all, from any wallet, and wait until it has arrived:`, funds),
		...curioLines(rows.filter(({ tool, control }) => tool === 'sptool' && control)),
		...block('Let each owner add its senders as control addresses. The commands keep the current ones:', controls),
		...notes,
	];
}

/**
 * Curio alerts for every control address that its full node's wallet lacks (`balanceCheck` in alertmanager/alerts.go).
 * With the key, it would send proofs from that address, and choose the same nonces as the mesh. It sends no proof from
 * an address in `TerminateControl`, and none of its tasks uses that list (lib/multictladdr/multiaddresses.go:45,59).
 *
 * `curio config set` parses a layer before it saves it, and `config edit` does not (cmd/curio/config.go). Neither sets the
 * timestamp by which a running Curio notices a change (`changeMonitor` in deps/config/dynamic.go), so it must restart.
 */
function curioLines(rows: readonly SenderRow[]): string[] {
	if (rows.length === 0) return [];
	return [
		...block(
			"Keep Curio from sending with these addresses. Run `curio config get base > base.toml`, and add each to TerminateControl in its miner's [[Addresses]]:",
			rows.map(({ sender, miner }) => `"${sender}",    # ${miner}`),
		),
		'Save the layer with `curio config set base.toml`, and delete the file, which holds secrets.',
		"Restart Curio's machines one at a time, each while it is not proving. Until then, they ignore the change.",
		"Also add each address to `reserved` in the mesh's config (docs/guides/stand-by.md#beside-curio).",
		...block(
			'Then import the keys into every full node that Curio uses, or Curio alerts that they are missing:',
			rows.flatMap(({ keyFile }) => (keyFile ? shellCommand(['lotus', 'wallet', 'import', keyFile]) : [])),
		),
	];
}

function block(title: string, lines: readonly string[]): string[] {
	return lines.length === 0 ? [] : ['', title, ...lines.map((line) => `  ${line}`)];
}
