/** `status`. */
import type { StatusReport } from '../../node/operations/control/api.ts';
import { connectControl } from '../control-client.ts';
import { printJson, printText } from '../output.ts';
import { renderStatus } from '../render/status.ts';

export interface NodeCommandOptions {
	readonly home: string;
	readonly json?: boolean;
}

export async function status(options: NodeCommandOptions): Promise<void> {
	const node = await connectControl(options.home);
	const report = await node.get<StatusReport>('/status');
	if (options.json) printJson(report);
	else printText(renderStatus(report, Date.now()));
}
