/** `status`, `alerts` and `dashboard`. */
import { type Command, Option } from 'commander';
import { limits } from '../../domain/limits.ts';
import { badValue, parseDuration } from '../../input/values.ts';
import { command, flag, nameText, showCommand, withScope } from '../arguments/options.ts';

const HOUR_MS = 3_600_000;

export function addMonitoringCommands(root: Command): void {
	withScope(command(root, 'status', "show the node's state and alarms")).action(async (options) =>
		(await import('../commands/status.ts')).status(options),
	);
	command(root, 'dashboard', "print the URL of the node's live, read-only page", ['dashboard']).action(
		async (options) => (await import('../commands/dashboard.ts')).dashboard(options),
	);
	const alerts = root
		.command('alerts')
		.description('show the alarms of the whole mesh, and silence or test notifications')
		.addHelpText('after', '\nExample:\n  poster-node alerts');
	withScope(
		showCommand(alerts, "list the mesh's incidents, acks and mutes, and this node's receivers", ['alerts show --json']),
	).action(async (options) => (await import('../commands/alerts.ts')).alertsShow(options));
	command(alerts, 'ack', 'acknowledge an incident on all nodes, until it grows or the time is up', [
		'alerts ack 5c1f0b7e --for 8h --reason "disk ordered"',
	])
		.argument('[incident]', 'the id or the alarm code that `alerts` shows')
		.option('--all', 'acknowledge every open incident')
		.addOption(forOption(limits.ackMs))
		.addOption(reasonOption())
		.action(async (incident, options) => (await import('../commands/alerts.ts')).alertsAck(options, incident));
	command(alerts, 'mute', 'silence a member, an alarm or the mesh during maintenance; lost power still pages', [
		'alerts mute --node storage-1 --for 2h',
	])
		.option('--node <name>', "mute this member's incidents and their consequences", nameText)
		.option('--code <code>', 'mute this alarm and its consequences', nameText)
		.addOption(new Option('--all', 'mute everything').conflicts(['node', 'code']))
		.addOption(forOption(limits.muteMs))
		.addOption(reasonOption())
		.action(async (options) => (await import('../commands/alerts.ts')).alertsMute(options));
	for (const kind of ['ack', 'mute'] as const) {
		command(alerts, `un${kind}`, `end ${kind === 'ack' ? 'an ack' : 'a mute'}, and notify what is still open`, [
			`alerts un${kind} --all`,
		])
			.argument(`[${kind}]`, kind === 'ack' ? 'its id or alarm code' : 'its id, member or alarm code')
			.option('--all', `end every ${kind}`)
			.action(async (target, options) => (await import('../commands/alerts.ts')).alertsEnd(options, kind, target));
	}
	command(alerts, 'test', "send a test notification to each receiver in the running node's [alerts]", [
		'alerts test',
	]).action(async (options) => (await import('../commands/alerts.ts')).alertsTest(options));
}

function forOption(defaultMs: number): Option {
	const parse = (text: string): number => {
		const ms = parseDuration(text);
		if (ms > 0 && ms <= limits.silenceMaxMs) return ms;
		throw badValue(`expected a duration above 0 and up to ${limits.silenceMaxMs / (24 * HOUR_MS)}d`);
	};
	return new Option('--for <duration>', 'how long it lasts')
		.argParser(flag(parse))
		.default(defaultMs, `${defaultMs / HOUR_MS}h`);
}

function reasonOption(): Option {
	const parse = (text: string): string => {
		if (text.length <= limits.silenceReasonChars) return text;
		throw badValue(`expected at most ${limits.silenceReasonChars} characters`);
	};
	return new Option('--reason <text>', 'a note that `alerts` shows').argParser(flag(parse));
}
