/** `claims` lists due partitions, their provers, and why this node has not claimed them. */

import { setTimeout as sleep } from 'node:timers/promises';
import { createLogUpdate } from 'log-update';
import { isPosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import type { ClaimsReport } from '../../node/operations/control/api.ts';
import { type ControlClient, connectControl, findControl } from '../control-client.ts';
import { type CommonOptions, printJson, printRemark, printResult, printText, safeScreen } from '../output.ts';
import { renderClaims } from '../render/claims.ts';

export interface ClaimsOptions extends CommonOptions {
	readonly watch?: boolean;
	readonly all?: boolean;
	readonly detail?: boolean;
}

export async function claims(options: ClaimsOptions): Promise<void> {
	const node = await connectControl(options.home);
	const path = `/claims?all=${options.all ?? false}&detail=${options.detail ?? false}`;
	if (!options.watch) {
		const report = await node.get<ClaimsReport>(path);
		printResult(options.json, report, () => renderClaims(report, process.stdout.columns));
		return;
	}
	const ending = new AbortController();
	process.once('SIGINT', () => ending.abort());
	const show = options.json ? printJson : liveTable();
	let shown: ControlClient | undefined = node;
	while (!ending.signal.aborted) {
		shown = await refresh(shown, options.home, path, show);
		await sleep(limits.watchMs, undefined, { signal: ending.signal }).catch(ignoreAbort);
	}
}

/** Shows one report. A restarted node has a new port and token, so this reconnects after a failure. */
async function refresh(
	node: ControlClient | undefined,
	home: string,
	path: string,
	show: (report: ClaimsReport) => void,
): Promise<ControlClient | undefined> {
	try {
		const found = node ?? (await findControl(home));
		if (found !== undefined) show(await found.get<ClaimsReport>(path));
		return found;
	} catch (error) {
		if (!isPosterError(error, 'node-not-running', 'control-token')) throw error;
		if (node !== undefined) printRemark('The node is not responding. Waiting for it to return.');
		return undefined;
	}
}

/** Redraws the table on a terminal, and appends it elsewhere. */
function liveTable(): (report: ClaimsReport) => void {
	if (!process.stdout.isTTY) return (report) => printText(`${renderClaims(report)}\n`);
	const update = createLogUpdate(process.stdout);
	return (report) => update(safeScreen(renderClaims(report, process.stdout.columns)));
}

function ignoreAbort(error: unknown): void {
	if (!(error instanceof Error && error.name === 'AbortError')) throw error;
}
