/** Commands that inspect or control a node. */

import { type Command, Option } from 'commander';
import { count, homeOption, jsonOption, MAX_INDEX, minerId, pathText } from '../options.ts';
import { addOperationCommands } from './operations.ts';

export function addNodeCommands(root: Command): void {
	addOperationCommands(root);
	root
		.command('compute')
		.description('prove a deadline across the mesh now, as a dry run')
		.addOption(homeOption())
		.requiredOption('--deadline <index>', 'deadline index', count(0, MAX_INDEX))
		.option('--partition <index>', 'partition index (default: all)', count(0, MAX_INDEX))
		.option('--miner <id>', 'miner address (required if the roster has several)', minerId)
		.option('--submit', 'follow the real proofs until they are on chain (the deadline must be due)')
		.addOption(new Option('--include-faulty', 'also prove the sectors that are faulty on chain').conflicts('submit'))
		.option('--strict', 'exit with 1 if a sector is skipped')
		.option('--out <dir>', 'directory to save the proofs in', pathText)
		.addOption(jsonOption())
		.action(async (options) => (await import('../commands/compute.ts')).compute(options));
	root
		.command('status')
		.description("show the node's state and alarms")
		.addOption(homeOption())
		.addOption(jsonOption())
		.action(async (options) => (await import('../commands/status.ts')).status(options));
	const bans = root.command('bans').description("manage this node's temporary peer bans");
	bans
		.command('show', { isDefault: true })
		.description('list banned peers')
		.addOption(homeOption())
		.addOption(jsonOption())
		.action(async (options) => (await import('../commands/bans.ts')).bansShow(options));
	bans
		.command('lift <peer>')
		.description('lift a ban, by member name or peer id')
		.addOption(homeOption())
		.addOption(jsonOption())
		.action(async (peer, options) => (await import('../commands/bans.ts')).bansLift(options, peer));
	root
		.command('replay <path>')
		.description('replay a flight recorder file or directory and print the decisions')
		.option('--from <step>', 'print decisions starting at this step', count(0, Number.MAX_SAFE_INTEGER))
		.option('--compare', 'accept a recording from another version and show the first difference')
		.option('--json', 'print one JSON object per decision, then a summary')
		.action(async (path, options) => (await import('../commands/replay.ts')).replay(path, options));
}
