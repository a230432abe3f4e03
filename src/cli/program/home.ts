/** Commands that initialize and start a node. */
import { type Command, Option } from 'commander';
import {
	homeOption,
	jsonOption,
	minerIds,
	nameText,
	networkText,
	pathText,
	peerAddresses,
	senders,
} from '../options.ts';

export function addHomeCommands(root: Command): void {
	root
		.command('init')
		.description('create a new mesh, or join one with an invitation')
		.addOption(homeOption())
		.option('--name <name>', 'name of this machine in the roster (default: its host name)', nameText)
		.option('--site <name>', 'site or data center of this machine', nameText, 'main')
		.option('--network <name>', 'network name, as StateNetworkName returns it', networkText, 'mainnet')
		.option('--miner <id>', 'miner to prove for, such as f01000 (repeatable)', minerIds)
		.option('--sender <address>', "f1 or f3 address that submits the miner's proofs (one per --miner)", senders)
		.addOption(
			new Option('--join <file>', 'invitation file from `roster invite`')
				.argParser(pathText)
				.conflicts(['miner', 'sender']),
		)
		.addOption(jsonOption())
		.action(async (options) => (await import('../commands/init.ts')).init(options));
	root
		.command('start')
		.description('run the node')
		.addOption(homeOption())
		.option('--config <file>', 'config file (default: config.toml in the home)', pathText)
		.option('--bootstrap <multiaddr>', 'peer to dial first (repeatable)', peerAddresses)
		.addOption(jsonOption())
		.action(async (options) => (await import('../commands/start.ts')).start(options));
}
