/**
 * `alerts` and its subcommands. An ack and a mute are both called a silence: they hold back notifications for a time.
 */

import { limits } from '../../domain/limits.ts';
import type { ReceiverRow, SilenceReport } from '../../node/entry/reports.ts';
import { connectControl, type Posts } from '../client/control-client.ts';
import { EXIT, usageError } from '../process/exit.ts';
import { incidentsIn, renderIncidents, silenceTarget, silenceText } from '../render/alarms.ts';
import { dateText } from '../render/date.ts';
import { isBrief, requireMiners, type Scope } from '../render/fleet.ts';
import { renderVerdicts } from '../render/verdict.ts';
import { type CommonOptions, printJson, printRemark, printResult, printText } from '../terminal/output.ts';

const CAUSES_SHOWN = 10;

interface SilenceOptions extends CommonOptions {
	readonly all?: boolean;
	readonly for: number;
	readonly reason?: string;
	readonly node?: string;
	readonly code?: string;
}

export async function alertsShow(options: CommonOptions & Scope): Promise<void> {
	const node = await connectControl(options.home);
	const report = await node.get('/alerts');
	const { notifiers, receivers, verdicts, silences } = report;
	requireMiners(verdicts, options);
	if (options.json) return printJson(report);
	const incidents = incidentsIn(report.incidents, verdicts, options);
	const none = report.incidents.length === 0 ? 'The mesh has no alarms.' : 'No alarm concerns the chosen miners.';
	const most = isBrief(options, verdicts.length) ? CAUSES_SHOWN : Infinity;
	const alarms = incidents.length === 0 ? [none] : renderIncidents(incidents, Date.now(), { all: options.all, most });
	const notifiersText =
		notifiers.length === 0
			? 'No running node sends notifications. Set webhook or alertmanager under [alerts] (docs/monitoring.md).'
			: `Nodes that send notifications: ${notifiers.join(', ')}`;
	const parts = [
		renderVerdicts(verdicts, options),
		alarms,
		silences.map(silenceText),
		[notifiersText, ...receivers.map(receiverText)],
	];
	printText(parts.flatMap((lines) => (lines.length === 0 ? [] : lines.join('\n'))).join('\n\n'));
}

export async function alertsAck(options: SilenceOptions, target: string | undefined): Promise<void> {
	requireTargetOrAll(options, target, 'an incident');
	const report = await changeSilences(options, '/alerts/ack', { target, forMs: options.for, reason: options.reason });
	printResult(options.json, report, () => report.silences.map(silenceText).join('\n') || 'The mesh has no alarms.');
}

export async function alertsMute(options: SilenceOptions): Promise<void> {
	const { node, code, reason } = options;
	if (!options.all && node === undefined && code === undefined) {
		throw usageError('say what to mute', 'Pass --node, --code or both, or --all.');
	}
	const report = await changeSilences(options, '/alerts/mute', { node, code, forMs: options.for, reason });
	const undo = `To end it early, run \`poster-node alerts unmute ${report.silences[0]?.id.slice(0, limits.incidentIdChars)}\`.`;
	printResult(options.json, report, () => [...report.silences.map(silenceText), undo].join('\n'));
}

export async function alertsEnd(
	options: SilenceOptions,
	kind: 'ack' | 'mute',
	target: string | undefined,
): Promise<void> {
	requireTargetOrAll(options, target, kind === 'ack' ? 'an ack' : 'a mute');
	const report = await changeSilences(options, `/alerts/un${kind}`, { target });
	const lines = report.silences.map((silence) => `Ended the ${kind} of ${silenceTarget(silence)}.`);
	printResult(options.json, report, () => lines.join('\n') || `No ${kind} is in force.`);
}

function requireTargetOrAll({ all = false }: SilenceOptions, target: string | undefined, what: string): void {
	if (all && target === undefined) return;
	if (!all && target) return;
	throw usageError(`name ${what} or pass --all${all ? ', but not both' : ''}`, '`poster-node alerts` lists the ids.');
}

async function changeSilences<Path extends `/alerts/${'' | 'un'}${'ack' | 'mute'}`>(
	{ home, json }: CommonOptions,
	path: Path,
	body: Posts[Path]['body'],
): Promise<SilenceReport> {
	const node = await connectControl(home);
	const timeoutMs = limits.operatorAnswerMs + limits.controlAnswerMs;
	const report = await node.post(path, body, timeoutMs);
	if (!json && report.unreached.length > 0) {
		printRemark(`Not confirmed by ${report.unreached.join(', ')}. A member that is down learns it when it returns.`);
	}
	return report;
}

export async function alertsTest(options: CommonOptions): Promise<void> {
	const node = await connectControl(options.home);
	const timeoutMs = limits.alertRequestMs + limits.controlAnswerMs;
	const { receivers } = await node.post('/alerts/test', {}, timeoutMs);
	const ok = receivers.every(({ error }) => error === null);
	if (!ok) process.exitCode = EXIT.failed;
	if (options.json) return printJson({ ok, receivers });
	printText(receivers.map(receiverText).join('\n'));
	if (!ok)
		printRemark(
			'Check the receiver and its URL under [alerts] in config.toml. Run `poster-node reload` after a change.',
		);
}

function receiverText({ receiver, error, deliveredWallMs }: ReceiverRow): string {
	if (error !== null) return `${receiver}: FAILED, ${error}`;
	if (deliveredWallMs === null) return `${receiver}: this node has sent nothing since it started`;
	return `${receiver}: delivered at ${dateText(deliveredWallMs)} UTC`;
}
