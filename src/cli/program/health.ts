/** Commands that show, test and recover a miner's deadlines and sectors. */
import { type Command, Option } from 'commander';
import {
	command,
	count,
	MAX_INDEX,
	minerId,
	minersOption,
	oneMiner,
	pathText,
	withScope,
} from '../arguments/options.ts';
import { sectorNumbers, sectorRanges } from '../arguments/sector-lists.ts';

const RECOVER_HELP = `
Waits until the declarations are on chain, and exits with 1 if a faulty sector stays undeclared.

Examples:
  poster-node recover --miner all
  poster-node recover 17 18 --miner f01000`;

const GIVE_UP_HELP = `
A proof that skips unreadable sectors is held until shortly before the close, in case they return. This command ends
that wait on the whole mesh, for one proving period. The sectors become faulty. A sector that can be read is still
proven, and recovery restores one that returns. Without a selection, it lists what is held and given up.

Examples:
  poster-node sectors give-up
  poster-node sectors give-up --deadline 17
  poster-node sectors give-up --miner all --node storage-2 --path /mnt/disk7 --dry-run
  poster-node sectors give-up 4711 4800-4899
  poster-node sectors give-up --undo`;

export function addHealthCommands(root: Command): void {
	const deadlines = command(root, 'deadlines', "show the proving schedule, or one deadline's partitions and sectors", [
		'deadlines',
		'deadlines 17 --miner f01000',
	]);
	withScope(deadlines)
		.argument('[index]', 'deadline index', count(0, MAX_INDEX))
		.action(async (index, options) => (await import('../commands/deadlines.ts')).deadlines(options, index));
	withScope(command(root, 'faults', 'list the sectors that are faulty on chain', ['faults --miner f01000'])).action(
		async (options) => (await import('../commands/deadlines.ts')).faults(options),
	);
	command(root, 'check', "challenge a deadline's sectors on every node that holds them", [
		'check --deadline 17 --only-bad',
	])
		.addOption(minersOption())
		.requiredOption('--deadline <index>', 'deadline index', count(0, MAX_INDEX))
		.option('--only-bad', 'list only sectors that have a bad or missing copy')
		.option('--faulty', 'check only sectors that are faulty on chain')
		.option('--strict', 'exit with 1 if a sector is bad')
		.action(async (options) => (await import('../commands/check.ts')).check(options));
	const sectors = command(root, 'sectors', 'show where sectors are stored and which of them lack a copy', [
		'sectors',
		'sectors 4711',
		'sectors --no-holder',
		'sectors --lose storage-2',
	]);
	withScope(sectors)
		.argument('[number...]', 'sectors or ranges to locate, such as 7 10-20', sectorNumbers)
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
			if (numbers.length > 0) refuseFilters(self, 'sector numbers');
			await (await import('../commands/sectors.ts')).sectors(options, numbers);
		});
	addSectorCommands(sectors);
	command(root, 'compute', 'prove a deadline across the mesh now, as a dry run')
		.requiredOption('--deadline <index>', 'deadline index', count(0, MAX_INDEX))
		.option('--partition <index>', 'partition index (default: all)', count(0, MAX_INDEX))
		.option('--miner <id>', 'miner address (required if the roster has several)', minerId)
		.option('--submit', 'follow the real proofs until they are on chain (the deadline must be due)')
		.addOption(new Option('--include-faulty', 'also prove the sectors that are faulty on chain').conflicts('submit'))
		.option('--strict', 'exit with 1 if a sector is skipped')
		.option('--out <dir>', 'directory to save the proofs in', pathText)
		.action(async (options) => (await import('../commands/compute.ts')).compute(options));
	command(root, 'recover', 'check faulty sectors now and declare the good ones recovered')
		.argument('[sector...]', 'sectors or ranges (default: all faulty sectors)', sectorNumbers)
		.addOption(minersOption())
		.addHelpText('after', RECOVER_HELP)
		.action(async (sectors, options) => (await import('../commands/recover.ts')).recover(sectors, options));
}

/** `sectors` parses the options that it shares with these commands. */
function addSectorCommands(sectors: Command): void {
	command(sectors, 'repair', "rebuild lost or damaged cache files from this node's replicas", [
		'sectors repair',
		'sectors repair 4711 4712 --miner f01000',
		'sectors repair 4711 --out repaired',
	])
		.argument('[number...]', 'sectors or ranges to repair (default: those known to be bad on this node)', sectorNumbers)
		.option('--miner <id>', 'miner address (required if the roster has several)', minerId)
		.option('--out <dir>', 'write the cache directories here instead of to storage', pathText)
		.option('--threads <n>', 'hashing threads (default: all cores, or a quarter on a prover)', count(1, 1024))
		.option('--rows-to-discard <n>', 'FIL_PROOFS_ROWS_TO_DISCARD of the new files (default: detected)', count(0, 5))
		.option('--force', 'let --rows-to-discard replace healthy files of another layout')
		.action(async (numbers, _, self: Command) => {
			refuseFilters(self);
			await (await import('../commands/repair.ts')).repair(numbers, {
				...self.optsWithGlobals(),
				miner: oneMiner(self),
			});
		});
	command(
		sectors,
		'forget',
		'trust the miner software again after a skip; without a chain node, accept that sectors were removed',
		['sectors forget'],
	).action(async (_, self: Command) => {
		const { holder, oneHolder, lose, miner, home, json } = self.optsWithGlobals();
		if (!holder || oneHolder || lose !== undefined || miner !== undefined) {
			self.error('error: forget cannot be combined with --miner, --no-holder, --one-holder or --lose');
		}
		await (await import('../commands/forget.ts')).forget({ home, json });
	});
	command(sectors, 'give-up', 'stop waiting for lost sectors, and send the proofs that skip them')
		.argument('[number...]', 'sectors or ranges, such as 7 10-20', sectorRanges)
		.option('--deadline <index>', 'the unreadable sectors of this deadline', count(0, MAX_INDEX))
		.option('--node <name>', 'the unreadable sectors of this storage node')
		.option('--path <dir>', 'the unreadable sectors of this storage path')
		.option('--undo', 'wait for the selected sectors again (default: all)')
		.option('--dry-run', 'show the sectors and their power, and change nothing')
		.addOption(minersOption())
		.addHelpText('after', GIVE_UP_HELP)
		.action(async (ranges, _, self: Command) => {
			refuseFilters(self);
			await (await import('../commands/give-up.ts')).giveUp(self.optsWithGlobals(), ranges);
		});
}

function refuseFilters(self: Command, what: string = self.name()): void {
	const { holder, oneHolder, lose } = self.optsWithGlobals();
	if (!holder || oneHolder || lose !== undefined) {
		self.error(`error: ${what} cannot be combined with --no-holder, --one-holder or --lose`);
	}
}
