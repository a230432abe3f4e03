import type { Command } from 'commander';
import { count, homeOption, jsonOption, minersOption } from '../options.ts';

const EXAMPLES = `
Waits until the declarations are on chain, and exits with 1 if a faulty sector stays undeclared.

Examples:
  poster-node recover --miner all
  poster-node recover 17 18 --miner f01000`;

function sectorNumbers(text: string, before: readonly number[] = []): readonly number[] {
	return [
		...before,
		...text
			.trim()
			.replace(/,$/, '')
			.split(/[\s,]+/)
			.map(count(0, Number.MAX_SAFE_INTEGER)),
	];
}

export function addRecoverCommand(root: Command): void {
	root
		.command('recover')
		.description('check faulty sectors now and declare the good ones recovered')
		.argument('[sector...]', 'sector numbers (default: all faulty sectors)', sectorNumbers)
		.addOption(homeOption())
		.addOption(minersOption())
		.addOption(jsonOption())
		.addHelpText('after', EXAMPLES)
		.action(async (sectors, options) => (await import('../commands/recover.ts')).recover(sectors, options));
}
