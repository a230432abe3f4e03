/** `check` challenges a deadline's sectors without computing a SNARK. */

import { minerAddress } from '../../codec/chain/address.ts';
import { isPosterError, PosterError } from '../../domain/errors.ts';
import type { ActorId } from '../../domain/ids.ts';
import type { CheckProgress, CheckReport } from '../../node/entry/reports.ts';
import { countOf } from '../../text/format.ts';
import { minersText } from '../../text/lists.ts';
import { type ControlClient, connectControl, errorOf, type Posts } from '../client/control-client.ts';
import { forMiners, isSeveral, type MinersOptions } from '../client/for-miners.ts';
import { EXIT } from '../process/exit.ts';
import { renderCheck } from '../render/sectors.ts';
import { openLine } from '../terminal/progress-line.ts';

export interface CheckOptions extends MinersOptions {
	readonly deadline: number;
	readonly onlyBad?: boolean;
	readonly faulty?: boolean;
	readonly strict?: boolean;
}

export async function check(options: CheckOptions): Promise<void> {
	const { deadline, faulty, json, onlyBad } = options;
	const node = await connectControl(options.home);
	const line = openLine(process.stderr);
	const run = async (miner: ActorId | undefined): Promise<CheckReport> => {
		const name = miner === undefined ? '' : ` ${minerAddress(miner)}`;
		const report = await request(node, { miner, deadline, faulty }, ({ checked, total }) => {
			if (checked === total || (json && !process.stderr.isTTY)) return;
			line.show('check', `Checking${name}: ${checked} of ${countOf(total, 'sector')}`, checked / total);
		});
		return { ...report, sectors: report.sectors.filter(({ problems }) => !onlyBad || problems.length > 0) };
	};
	const kind = faulty ? 'faulty' : 'live';
	const render = (reports: readonly CheckReport[]): string =>
		isSeveral(options) ? renderChecks(reports, kind) : renderCheck(reports[0] as CheckReport, kind);
	// Miners share disks, so one runs at a time.
	const reports = await forMiners(node, options, { run, render, atOnce: 1, line });
	if (options.strict && reports.some(({ bad }) => bad > 0)) process.exitCode = EXIT.failed;
}

/** Lists only the sectors with a problem, and sums up the miners that have none. */
function renderChecks(reports: readonly CheckReport[], kind: 'live' | 'faulty'): string {
	const trimmed = reports.map((report) => ({
		...report,
		sectors: report.sectors.filter((one) => one.problems.length > 0),
	}));
	const healthy = trimmed.filter(({ sectors, bad }) => sectors.length + bad === 0);
	const checked = healthy.reduce((sum, report) => sum + report.checked, 0);
	const summary = `Deadline ${trimmed[0]?.deadline} of ${minersText(healthy.map(({ miner }) => miner))}: ${countOf(checked, 'sector')} checked, none bad.`;
	const others = trimmed.filter((report) => !healthy.includes(report)).map((report) => renderCheck(report, kind));
	return [...others, ...(healthy.length > 0 ? [summary] : [])].join('\n\n');
}

async function request(
	node: ControlClient,
	body: Posts['/check']['body'],
	show: (progress: CheckProgress) => void,
): Promise<CheckReport> {
	let cause: unknown;
	try {
		for await (const message of await node.lines('/check', body)) {
			if ('report' in message) return message.report;
			if ('error' in message) throw errorOf(message);
			show(message.progress);
		}
	} catch (error) {
		if (isPosterError(error)) throw error;
		cause = error;
	}
	throw new PosterError('node-not-running', 'the node stopped responding during the check', {
		cause,
		advice: "Check the node's log, then run the command again.",
	});
}
