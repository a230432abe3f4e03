/** `alerts` and `alerts test`. */

import { limits } from '../../domain/limits.ts';
import type { AlertsReport, ReceiverRow } from '../../node/monitoring/alerts/alerts.ts';
import { connectControl } from '../control-client.ts';
import { EXIT } from '../exit.ts';
import { type CommonOptions, printJson, printRemark, printText } from '../output.ts';
import { renderIncidents } from '../render/alarms.ts';

export async function alertsShow(options: CommonOptions): Promise<void> {
	const node = await connectControl(options.home);
	const report = await node.get<AlertsReport>('/alerts');
	if (options.json) return printJson(report);
	const { incidents, notifiers, receivers } = report;
	const alarms = incidents.length === 0 ? ['The mesh has no alarms.'] : renderIncidents(incidents, Date.now());
	const senders =
		notifiers.length === 0
			? 'No running node sends notifications. Set webhook or alertmanager under [alerts] (docs/monitoring.md).'
			: `Nodes that send notifications: ${notifiers.join(', ')}`;
	printText([...alarms, '', senders, ...receivers.map(receiverText)].join('\n'));
}

export async function alertsTest(options: CommonOptions): Promise<void> {
	const node = await connectControl(options.home);
	const timeoutMs = limits.alertRequestMs + limits.controlAnswerMs;
	const { receivers } = await node.post<Pick<AlertsReport, 'receivers'>>('/alerts/test', {}, timeoutMs);
	const ok = receivers.every(({ error }) => error === null);
	if (!ok) process.exitCode = EXIT.failed;
	if (options.json) return printJson({ ok, receivers });
	printText(receivers.map(receiverText).join('\n'));
	if (!ok)
		printRemark('Check the receiver and its URL under [alerts] in config.toml. Restart the node after a change.');
}

function receiverText({ receiver, error, deliveredWallMs }: ReceiverRow): string {
	if (error !== null) return `${receiver}: FAILED, ${error}`;
	if (deliveredWallMs === null) return `${receiver}: this node has sent nothing since it started`;
	return `${receiver}: delivered at ${new Date(deliveredWallMs).toISOString()}`;
}
