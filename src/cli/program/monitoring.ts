/** `status`, `alerts` and `dashboard`. */
import type { Command } from 'commander';
import { homeOption, jsonOption } from '../options.ts';

export function addMonitoringCommands(root: Command): void {
	root
		.command('status')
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
		.description('show the alarms of the whole mesh, and test notifications')
		.addHelpText('after', '\nExample:\n  poster-node alerts');
	alerts
		.command('show', { isDefault: true })
		.description("list the mesh's incidents and this node's receivers")
		.addOption(homeOption())
		.addOption(jsonOption())
		.addHelpText('after', '\nExample:\n  poster-node alerts show --json')
		.action(async (options) => (await import('../commands/alerts.ts')).alertsShow(options));
	alerts
		.command('test')
		.description("send a test notification to each receiver in the running node's [alerts]")
		.addOption(homeOption())
		.addOption(jsonOption())
		.addHelpText('after', '\nExample:\n  poster-node alerts test')
		.action(async (options) => (await import('../commands/alerts.ts')).alertsTest(options));
}
