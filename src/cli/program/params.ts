/** Commands for proof parameter files. */
import { type Command, Option } from 'commander';
import { SECTOR_SIZES } from '../../domain/proofs/parameters.ts';
import { command, count, kindOption, pathText, sectorSizes, sources } from '../arguments/options.ts';

export function addParamsCommands(root: Command): void {
	const params = root.command('params').description('manage proof parameters');
	const scoped = (name: string, description: string): Command =>
		command(params, name, description)
			.option('--config <file>', 'config file (default: config.toml in the home)', pathText)
			.option('--dir <dir>', 'parameter directory (default: proofs.params, or FIL_PROOFS_PARAMETER_CACHE)', pathText);
	scoped('fetch', "download the missing parameter files that this node's roles need")
		.option(
			'--size <size>',
			`sector size: ${SECTOR_SIZES.join(', ')} (repeatable; default: from the configured slots, or 32GiB)`,
			sectorSizes,
		)
		.addOption(kindOption('kind of PoSt (default: window, plus winning if it is configured)'))
		.addOption(
			new Option(
				'--for <use>',
				'verify needs only the keys, prove also the parameters (default: from the config)',
			).choices(['verify', 'prove']),
		)
		.option(
			'--source <urls or dirs...>',
			'IPFS gateway URLs, directories or "mesh" (repeatable; default: proofs.sources)',
			sources,
		)
		.action(async (options) => (await import('../commands/params.ts')).paramsFetch(options));
	scoped('verify', 'check each file against its published digest')
		.option('--size <size>', 'require the files of this sector size (default: check the files that exist)', sectorSizes)
		.addOption(kindOption().default('window'))
		.action(async (options) => (await import('../commands/params.ts')).paramsVerify(options));
	params
		.command('generate-test')
		.description('generate insecure test parameters for a private network')
		.requiredOption('--dir <dir>', 'output directory, separate from published parameters', pathText)
		.addOption(new Option('--size <size>', 'sector size').choices(SECTOR_SIZES.slice(0, 3)).default('2KiB'))
		.addOption(kindOption().default('window'))
		.option('--seed <number>', 'the same seed generates the same files', count(0, Number.MAX_SAFE_INTEGER), 0)
		.option('--json', 'print one JSON object per event')
		.action(async (options) => (await import('../commands/params.ts')).paramsGenerateTest(options));
}
