/** `sectors forget` ends the alarm about sectors that were removed on purpose. */

import { countOf } from '../../text/format.ts';
import { connectControl } from '../control-client.ts';
import { type CommonOptions, printResult } from '../output.ts';

export async function forget({ home, json }: CommonOptions): Promise<void> {
	const report = await (await connectControl(home)).post('/sectors/forget', {});
	const lines = report.forgotten.map(
		({ miner, path, count }) => `Forgot ${countOf(count, 'sector')} of ${miner}${path === null ? '' : ` on ${path}`}.`,
	);
	printResult(json, report, () => lines.join('\n') || 'This node misses no sector that it held.');
}
