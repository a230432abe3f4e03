/** `sectors forget` ends the alarms about sectors that were removed on purpose, and about the miner software's skips. */

import { countOf } from '../../text/format.ts';
import { minersText } from '../../text/lists.ts';
import { connectControl } from '../client/control-client.ts';
import { type CommonOptions, printResult } from '../terminal/output.ts';

export async function forget({ home, json }: CommonOptions): Promise<void> {
	const report = await (await connectControl(home)).post('/sectors/forget', {});
	const lines = report.forgotten.map(
		({ miner, path, count }) => `Forgot ${countOf(count, 'sector')} of ${miner}${path === null ? '' : ` on ${path}`}.`,
	);
	const { trustedMiners } = report;
	if (trustedMiners.length > 0) {
		lines.push(
			`Forgot that your miner software skipped sectors of ${minersText(trustedMiners)}. Standby waits for its proofs again.`,
		);
	}
	printResult(json, report, () => lines.join('\n') || 'This node misses no sector that it held.');
}
