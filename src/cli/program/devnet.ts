/** Commands that use the embedded chain. */
import { type Command, Option } from 'commander';
import { limits } from '../../domain/limits.ts';
import { count, jsonOption, MAX_INDEX, milliseconds, nameText, pathText } from '../arguments/options.ts';
import { VICTIM_KINDS } from '../demo/victim-kinds.ts';

export function addDevnetCommands(root: Command): void {
	root
		.command('demo')
		.description('run seven nodes on an embedded chain, kill one, and prove a deadline')
		.addOption(new Option('--kill <victim>', 'which node to kill').choices(VICTIM_KINDS).default('prover'))
		.option('--keep', 'leave the mesh running for an hour, and keep its logs and homes')
		.addOption(jsonOption())
		.action(async (options) => (await import('../commands/demo.ts')).demo(options));
	root
		.command('devnet')
		.description('run an embedded chain with a Lotus-compatible JSON-RPC API')
		.option('--dir <dir>', 'directory for tokens, keys and sectors (default: ~/.poster-devnet)', pathText)
		.option(
			'--genesis <file>',
			'genesis file, see docs/development/embedded-chain.md (default: miner f01000 with newly sealed sectors)',
			pathText,
		)
		.option('--sectors <count>', 'number of sectors of the default miner', count(1, 96), 8)
		.option(
			'--test-parameters <dir>',
			'test parameters for verifying disputed proofs (default: generated and cached)',
			pathText,
		)
		.option('--network <name>', 'name that StateNetworkName returns', nameText, 'poster-devnet')
		.option('--epoch-ms <ms>', 'epoch duration', milliseconds(50, 30_000), 1000)
		.option('--start-epoch <epoch>', 'height of the first tipset', count(0, 1_000_000_000), 0)
		.option('--seed <text>', 'seed for the beacon, tickets and keys', 'poster-devnet')
		.option('--host <address>', 'listen address', '127.0.0.1')
		.option('--port <port>', 'listen port, or 0 for a free port', count(0, MAX_INDEX), 1234)
		.option(
			'--full-nodes <count>',
			'number of full node endpoints, on consecutive ports',
			count(1, limits.devnetFullNodes),
			1,
		)
		.option('--paused', 'do not mine until Devnet.Resume is called')
		.addOption(
			new Option('--log-level <level>', 'lowest severity to log')
				.choices(['debug', 'info', 'warn', 'error'])
				.default('info'),
		)
		.addOption(jsonOption())
		.action(async (options) => (await import('../commands/devnet.ts')).devnet(options));
}
