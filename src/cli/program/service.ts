/** The command that runs a node under systemd. */
import type { Command } from 'commander';
import { badValue } from '../../input/values.ts';
import { command, flag, pathText } from '../arguments/options.ts';

export function addServiceCommand(root: Command): void {
	command(root, 'service', 'print or install the systemd unit that fits this home')
		.option('--install', 'install or update the unit (needs root)')
		.option('--own-user', 'create the user poster-node, and give it the home and the service')
		.option(
			'--name <name>',
			'name of the unit, for a second node on this machine (default: poster-node)',
			flag(unitName),
		)
		.option('--config <file>', 'config file (default: config.toml in the home)', pathText)
		.addHelpText('after', '\nExample:\n  sudo poster-node service --install --home ~/.poster-node')
		.action(async (options) => (await import('../commands/service.ts')).service(options));
}

function unitName(text: string): string {
	if (!/^\w[\w.-]{0,99}$/.test(text)) throw badValue('expected letters, digits and dashes, such as poster-node-2');
	return text.replace(/\.service$/, '');
}
