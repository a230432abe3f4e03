/** `status`. */

import type { StatusReport } from '../../node/operations/control/api.ts';
import { connectControl } from '../control-client.ts';
import { type CommonOptions, printResult } from '../output.ts';
import { renderStatus } from '../render/status.ts';

export async function status(options: CommonOptions): Promise<void> {
	const node = await connectControl(options.home);
	const report = await node.get<StatusReport>('/status');
	printResult(options.json, report, () => renderStatus(report, Date.now()));
}
