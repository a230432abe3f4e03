/** Commands that show and test a miner's deadlines and sectors. */
import { type Command, Option } from 'commander';
import { count, homeOption, jsonOption, MAX_INDEX, minerId, minersOption, pathText, withScope } from '../options.ts';

export function addHealthCommands(root: Command): void {
	const withMiners = (one: Command): Command =>
		one.name() === 'check' ? one.addOption(minersOption()) : withScope(one);
	const command = (name: string, description: string, ...examples: readonly string[]): Command =>
		withMiners(root.command(name))
			.description(description)
			.addOption(homeOption())
			.addOption(jsonOption())
			.addHelpText('after', `\nExamples:\n${examples.map((example) => `  poster-node ${example}`).join('\n')}`);
	const sector = count(0, Number.MAX_SAFE_INTEGER);
	command(
		'deadlines',
		"show the proving schedule, or one deadline's partitions and sectors",
		'deadlines',
		'deadlines 17 --miner f01000',
	)
		.argument('[index]', 'deadline index', count(0, MAX_INDEX))
		.action(async (index, options) => (await import('../commands/deadlines.ts')).deadlines(options, index));
	command('faults', 'list the sectors that are faulty on chain', 'faults --miner f01000').action(async (options) =>
		(await import('../commands/deadlines.ts')).faults(options),
	);
	command('check', "challenge a deadline's sectors on every node that holds them", 'check --deadline 17 --only-bad')
		.requiredOption('--deadline <index>', 'deadline index', count(0, MAX_INDEX))
		.option('--only-bad', 'list only sectors that have a bad or missing copy')
		.option('--faulty', 'check only sectors that are faulty on chain')
		.option('--strict', 'exit with 1 if a sector is bad')
		.action(async (options) => (await import('../commands/check.ts')).check(options));
	command(
		'sectors',
		'show where sectors are stored and which of them lack a copy',
		'sectors',
		'sectors 4711',
		'sectors --no-holder',
		'sectors --lose storage-2',
	)
		.argument('[number...]', 'sectors to locate', (text, before: readonly number[] | undefined) => [
			...(before ?? []),
			...text.split(',').map(sector),
		])
		.option('--no-holder', 'list live sectors without a usable copy')
		.addOption(new Option('--one-holder', 'list live sectors with only one copy').conflicts('holder'))
		.addOption(
			new Option('--lose <node>', 'list live sectors that are lost if this node dies').conflicts([
				'holder',
				'oneHolder',
			]),
		)
		// This command parses the options of its subcommands too, and none of them has --all.
		.hook('preSubcommand', (self) => {
			if (self.opts()['all']) self.error("error: unknown option '--all'");
		})
		.action(async (numbers, options, self: Command) => {
			if (numbers.length > 0 && (!options.holder || options.oneHolder || options.lose !== undefined)) {
				self.error('error: sector numbers cannot be combined with --no-holder, --one-holder or --lose');
			}
			await (await import('../commands/sectors.ts')).sectors(options, numbers);
		});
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
}
