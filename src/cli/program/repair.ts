/** `sectors repair` and `sectors forget`. They are declared after `sectors`. */
import type { Command } from 'commander';
import { assert } from '../../domain/errors.ts';
import { count, homeOption, jsonOption, minerId, oneMiner, pathText } from '../options.ts';

const EXAMPLES = `
Examples:
  poster-node sectors repair
  poster-node sectors repair 4711 4712 --miner f01000
  poster-node sectors repair 4711 --out repaired`;

export function addRepairCommand(root: Command): void {
	const sectors = root.commands.find((command) => command.name() === 'sectors');
	assert(sectors !== undefined, '`sectors` is declared first');
	const sector = count(0, Number.MAX_SAFE_INTEGER);
	sectors
		.command('repair')
		.description("rebuild lost or damaged cache files from this node's replicas")
		.argument(
			'[number...]',
			'sectors to repair (default: those known to be bad on this node)',
			(text, before: readonly number[] | undefined) => [...(before ?? []), ...text.split(',').map(sector)],
		)
		.addOption(homeOption())
		.option('--miner <id>', 'miner address (required if the roster has several)', minerId)
		.option('--out <dir>', 'write the cache directories here instead of to storage', pathText)
		.option('--threads <n>', 'hashing threads (default: all cores, or a quarter on a prover)', count(1, 1024))
		.option('--rows-to-discard <n>', 'FIL_PROOFS_ROWS_TO_DISCARD of the new files (default: detected)', count(0, 5))
		.option('--force', 'let --rows-to-discard replace healthy files of another layout')
		.addOption(jsonOption())
		.addHelpText('after', EXAMPLES)
		// `sectors` parses the options that both commands have.
		.action(async (numbers, _, self: Command) => {
			const { holder, oneHolder, lose, ...options } = self.optsWithGlobals();
			if (!holder || oneHolder || lose !== undefined) {
				self.error('error: repair cannot be combined with --no-holder, --one-holder or --lose');
			}
			await (await import('../commands/repair.ts')).repair(numbers, {
				home: options['home'],
				...options,
				miner: oneMiner(self),
			});
		});
	sectors
		.command('forget')
		.description('without a chain node: accept that the sectors which left this node were removed on purpose')
		.addOption(homeOption())
		.addOption(jsonOption())
		.addHelpText('after', '\nExamples:\n  poster-node sectors forget')
		.action(async (_, self: Command) => {
			const { holder, oneHolder, lose, miner, home, json } = self.optsWithGlobals();
			if (!holder || oneHolder || lose !== undefined || miner !== undefined) {
				self.error('error: forget cannot be combined with --miner, --no-holder, --one-holder or --lose');
			}
			await (await import('../commands/forget.ts')).forget({ home, json });
		});
}
