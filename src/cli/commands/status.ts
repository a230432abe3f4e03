/** `status`. */

import { connectControl } from '../client/control-client.ts';
import { requireMiners, type Scope } from '../render/fleet.ts';
import { renderStatus } from '../render/status.ts';
import { type CommonOptions, printResult } from '../terminal/output.ts';

export async function status(options: CommonOptions & Scope): Promise<void> {
	const node = await connectControl(options.home);
	const report = await node.get('/status');
	requireMiners(report.verdicts, options);
	printResult(options.json, report, () => renderStatus(report, Date.now(), options));
}
