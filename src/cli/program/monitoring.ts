/** `status`, `alerts` and `dashboard`. */
import { type Command, Option } from 'commander';
import { limits } from '../../domain/limits.ts';
import { badValue, parseDuration } from '../../input/values.ts';
import { flag, homeOption, jsonOption, nameText, withScope } from '../options.ts';

const HOUR_MS = 3_600_000;

export function addMonitoringCommands(root: Command): void {
	withScope(root.command('status'))
		.description("show the node's state and alarms")
		.addOption(homeOption())
		.addOption(jsonOption())
		.action(async (options) => (await import('../commands/status.ts')).status(options));
	root
		.command('dashboard')
		.description("print the URL of the node's live, read-only page")
		.addOption(homeOption())
		.addOption(jsonOption())
		.addHelpText('after', '\nExample:\n  poster-node dashboard')
		.action(async (options) => (await import('../commands/dashboard.ts')).dashboard(options));
	const alerts = root
		.command('alerts')
		.description('show the alarms of the whole mesh, and silence or test notifications')
		.addHelpText('after', '\nExample:\n  poster-node alerts');
	withScope(alerts.command('show', { isDefault: true }))
		.description("list the mesh's incidents, acks and mutes, and this node's receivers")
		.addOption(homeOption())
		.addOption(jsonOption())
		.addHelpText('after', '\nExample:\n  poster-node alerts show --json')
		.action(async (options) => (await import('../commands/alerts.ts')).alertsShow(options));
	alerts
		.command('ack')
		.description('acknowledge an incident on all nodes, until it grows or the time is up')
		.argument('[incident]', 'the id or the alarm code that `alerts` shows')
		.option('--all', 'acknowledge every open incident')
		.addOption(forOption(limits.ackMs))
		.addOption(reasonOption())
		.addOption(homeOption())
		.addOption(jsonOption())
		.addHelpText('after', '\nExample:\n  poster-node alerts ack 5c1f0b7e --for 8h --reason "disk ordered"')
		.action(async (incident, options) => (await import('../commands/alerts.ts')).alertsAck(options, incident));
	alerts
		.command('mute')
		.description('send no notifications for a member, an alarm or the whole mesh, during maintenance')
		.option('--node <name>', "mute this member's incidents and their consequences", nameText)
		.option('--code <code>', 'mute this alarm and its consequences', nameText)
		.addOption(new Option('--all', 'mute everything').conflicts(['node', 'code']))
		.addOption(forOption(limits.muteMs))
		.addOption(reasonOption())
		.addOption(homeOption())
		.addOption(jsonOption())
		.addHelpText('after', '\nExample:\n  poster-node alerts mute --node storage-1 --for 2h')
		.action(async (options) => (await import('../commands/alerts.ts')).alertsMute(options));
	for (const kind of ['ack', 'mute'] as const) {
		alerts
			.command(`un${kind}`)
			.description(`end ${kind === 'ack' ? 'an ack' : 'a mute'}, and notify what is still open`)
			.argument(`[${kind}]`, kind === 'ack' ? 'its id or alarm code' : 'its id, member or alarm code')
			.option('--all', `end every ${kind}`)
			.addOption(homeOption())
			.addOption(jsonOption())
			.addHelpText('after', `\nExample:\n  poster-node alerts un${kind} --all`)
			.action(async (target, options) => (await import('../commands/alerts.ts')).alertsEnd(options, kind, target));
	}
	alerts
		.command('test')
		.description("send a test notification to each receiver in the running node's [alerts]")
		.addOption(homeOption())
		.addOption(jsonOption())
		.addHelpText('after', '\nExample:\n  poster-node alerts test')
		.action(async (options) => (await import('../commands/alerts.ts')).alertsTest(options));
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
