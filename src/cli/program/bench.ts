/** Benchmark commands. */
import type { Command } from 'commander';
import { command, count, pathText, sectorSizes } from '../arguments/options.ts';

export function addBenchCommands(root: Command): void {
	const bench = root.command('bench').description('benchmark this machine');
	command(bench, 'prove', 'benchmark each proving slot and save the timings')
		.option(
			'--config <file>',
			'config file (default: config.toml in the home, or one CPU slot if there is no home)',
			pathText,
		)
		.option('--params <dir>', 'directory with published parameters (default: from the config)', pathText)
		.option('--test-parameters <dir>', 'directory with test parameters', pathText)
		.option('--size <size>', 'sector size (repeatable; default: every size with installed parameters)', sectorSizes)
		.option('--repeat <count>', 'proofs per size and slot, after one warm-up proof', count(1, 64), 3)
		.option('--check', 'only check each GPU, with one verified proof per set of kernels')
		.option('--self-test', 'first compare a proof of the built-in prover with that of rust-fil-proofs')
		.option('--no-keep', 'do not save the timings')
		.action(async (options) => (await import('../commands/bench.ts')).benchProveCommand(options));
}
