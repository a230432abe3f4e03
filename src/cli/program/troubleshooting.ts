/** Commands that find the cause of a problem on one node. */
import type { Command } from 'commander';
import { command, count, pathText, showCommand, withScope } from '../arguments/options.ts';

export function addTroubleshootingCommands(root: Command): void {
	withScope(command(root, 'doctor', 'check everything that a deadline needs, and print the fix for each problem'))
		.option('--config <file>', "config file (default: the running node's, or config.toml in the home)", pathText)
		.option('--report <file>', 'also write a file without secrets for a bug report', pathText)
		.option('--strict', 'also exit with 1 on a warning')
		.addHelpText(
			'after',
			"\nRun it as the node's user. It exits with 1 if a check fails.\n\nExample:\n  sudo -u poster-node poster-node doctor --home /var/lib/poster-node",
		)
		.action(async (options) => (await import('../commands/doctor.ts')).doctor(options));
	const bans = root.command('bans').description("manage this node's temporary peer bans");
	showCommand(bans, 'list banned peers').action(async (options) =>
		(await import('../commands/bans.ts')).bansShow(options),
	);
	command(bans, 'lift <peer>', 'lift a ban, by member name or peer id').action(async (peer, options) =>
		(await import('../commands/bans.ts')).bansLift(options, peer),
	);
	root
		.command('replay <path>')
		.description('replay a flight recorder file or directory and print the decisions')
		.option('--from <step>', 'print decisions starting at this step', count(0, Number.MAX_SAFE_INTEGER))
		.option('--compare', 'accept a recording from another version and show the first difference')
		.option('--json', 'print one JSON object per decision, then a summary')
		.action(async (path, options) => (await import('../commands/replay.ts')).replay(path, options));
}
