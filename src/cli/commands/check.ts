/** `check` challenges a deadline's sectors without computing a SNARK. */

import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { isPosterError, PosterError } from '../../domain/errors.ts';
import type { CheckProgress, CheckReport } from '../../node/monitoring/health/reports.ts';
import type { CheckLine } from '../../node/monitoring/health/routes.ts';
import { connectControl } from '../control-client.ts';
import { EXIT } from '../exit.ts';
import { printResult } from '../output.ts';
import { openLine } from '../progress-line.ts';
import { renderCheck } from '../render/sectors.ts';
import type { MinerOptions } from './deadlines.ts';

export interface CheckOptions extends MinerOptions {
	readonly deadline: number;
	readonly onlyBad?: boolean;
	readonly faulty?: boolean;
	readonly strict?: boolean;
}

export async function check(options: CheckOptions): Promise<void> {
	const line = openLine(process.stderr);
	const whole = await run(options, ({ checked, total }) => {
		if (checked === total || (options.json && !process.stderr.isTTY)) return;
		line.show('check', `Checking: ${checked} of ${total} sectors`, checked / total);
	}).finally(() => line.done());
	const report = { ...whole, sectors: whole.sectors.filter(({ problems }) => !options.onlyBad || problems.length > 0) };
	printResult(options.json, report, () => renderCheck(report, options.faulty ? 'faulty' : 'live'));
	if (options.strict && report.bad > 0) process.exitCode = EXIT.failed;
}

async function run(
	{ home, miner, deadline, faulty }: CheckOptions,
	show: (progress: CheckProgress) => void,
): Promise<CheckReport> {
	const { url, headers } = (await connectControl(home)).access('/check');
	let cause: unknown;
	try {
		const response = await fetch(url, { method: 'POST', headers, body: JSON.stringify({ miner, deadline, faulty }) });
		for await (const text of createInterface({ input: Readable.from(response.body ?? [], { objectMode: false }) })) {
			const line = JSON.parse(text) as CheckLine;
			if ('report' in line) return line.report;
			if ('error' in line)
				throw new PosterError(line.error.code, line.error.message, { advice: line.error.advice ?? '' });
			show(line.progress);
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
