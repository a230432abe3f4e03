/** `sectors give-up`. It is declared after `sectors`. */
import { type Command, InvalidArgumentError } from 'commander';
import { assert } from '../../domain/errors.ts';
import { count, homeOption, jsonOption, MAX_INDEX, minersOption } from '../options.ts';

const HELP = `
A proof that skips unreadable sectors is held until shortly before the close, in case they return. This command ends
that wait on the whole mesh, for one proving period. The sectors become faulty. A sector that can be read is still
proven, and recovery restores one that returns. Without a selection, it lists what is held and given up.

Examples:
  poster-node sectors give-up
  poster-node sectors give-up --deadline 17
  poster-node sectors give-up --miner all --node storage-2 --path /mnt/disk7 --dry-run
  poster-node sectors give-up 4711 4800-4899
  poster-node sectors give-up --undo`;

type Range = readonly [first: number, last: number];

export function addGiveUpCommand(root: Command): void {
	const sectors = root.commands.find((command) => command.name() === 'sectors');
	assert(sectors !== undefined, '`sectors` is declared first');
	sectors
		.command('give-up')
		.description('stop waiting for lost sectors, and send the proofs that skip them')
		.argument('[number...]', 'sectors or ranges, such as 7 10-20', (text, before: readonly Range[] | undefined) => [
			...(before ?? []),
			...text.split(',').map(range),
		])
		.option('--deadline <index>', 'the unreadable sectors of this deadline', count(0, MAX_INDEX))
		.option('--node <name>', 'the unreadable sectors of this storage node')
		.option('--path <dir>', 'the unreadable sectors of this storage path')
		.option('--undo', 'wait for the selected sectors again (default: all)')
		.option('--dry-run', 'show the sectors and their power, and change nothing')
		.addOption(homeOption())
		.addOption(minersOption())
		.addOption(jsonOption())
		.addHelpText('after', HELP)
		// `sectors` takes the options that both commands have.
		.action(async (ranges, _, self: Command) => {
			const { holder, oneHolder, lose, ...options } = self.optsWithGlobals();
			if (!holder || oneHolder || lose !== undefined) {
				self.error('error: give-up cannot be combined with --no-holder, --one-holder or --lose');
			}
			await (await import('../commands/give-up.ts')).giveUp({ home: options['home'], ...options }, ranges);
		});
}

function range(text: string): Range {
	const [first = '', last = first, ...rest] = text.split('-');
	const sector = count(0, Number.MAX_SAFE_INTEGER);
	const bounds = [sector(first), sector(last)] as const;
	if (rest.length > 0 || bounds[0] > bounds[1]) throw new InvalidArgumentError('Expected a range such as 10-20.');
	return bounds;
}
