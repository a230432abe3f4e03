/** `status`. */

import { connectControl } from '../control-client.ts';
import { type CommonOptions, printResult } from '../output.ts';
import { requireMiners, type Scope } from '../render/fleet.ts';
import { renderStatus } from '../render/status.ts';

export async function status(options: CommonOptions & Scope): Promise<void> {
	const node = await connectControl(options.home);
	const report = await node.get('/status');
	requireMiners(report.verdicts ?? report.miners ?? [], options);
	printResult(options.json, report, () => renderStatus(report, Date.now(), options));
}
