/** `npm test`. scripts/gate.ts has the longer harnesses. */
import { globSync } from 'node:fs';
import { CATCHERS, testOf } from '../test/long/mutants/catalogue.ts';
import { QuietOutput } from './stage-output.ts';
import { LANES, REPOSITORY, runStages, type Stages, simulations, tests, unitTests, WORKER } from './stages.ts';
import { runPaths } from './test-paths.ts';

const UNIT_FILES = 'test/{unit,stories,compliance}/**/*.test.ts';
const types = { command: 'npm run --silent check --' };

/**
 * The stages with real timeouts run alone. Of the others, the longest comes first. The unit tests need no worker, so CI
 * builds it while they run. `sim` cannot fill idle time at a low priority: the commands that a starved simulation runs
 * would time out.
 */
export const STAGES: Stages = {
	unit: { ...unitTests([UNIT_FILES]), isAlone: true },
	worker: WORKER,
	e2e: { ...tests('test/e2e/**/*.test.ts', 2), isAlone: true },
	integration: { ...tests('test/integration/**/*.test.ts', 3), isAlone: true },
	sim: simulations(['test/{sim,whole}/**/*.test.ts']),
	native: { command: 'node scripts/test-native.ts' },
	types,
};

const SLOW_UNIT_FILES = [
	'test/unit/cli/render/fleet.test.ts',
	'test/unit/core/leases/gathering/slow-holders.test.ts',
	'test/unit/core/sectors/holdings-pages.test.ts',
	'test/unit/node/base/recorder/recorder.test.ts',
	'test/unit/node/monitoring/notifications/announced-losses.test.ts',
	'test/unit/node/setup/discovery/beside-miner.test.ts',
	'test/unit/node/setup/discovery/discovery.test.ts',
	'test/unit/node/setup/discovery/gpus.test.ts',
	'test/unit/node/setup/discovery/software.test.ts',
];
const quickFiles = globSync(UNIT_FILES, { cwd: REPOSITORY, exclude: SLOW_UNIT_FILES });
const sample = CATCHERS.map(testOf).filter(({ file }) => !quickFiles.includes(file));

/** The short suite has every test that a mutant names, so it catches them all. */
const SHORT: Stages = {
	worker: WORKER,
	unit: { ...unitTests(quickFiles), isAlone: true },
	e2e: { ...tests('test/e2e/demo.test.ts'), options: ['--test-name-pattern=survives a killed prover'], isAlone: true },
	sim: {
		...simulations([...new Set(sample.map(({ file }) => file))]),
		options: sample.map(({ option }) => option),
	},
	types,
};

const LEFT_OUT = `Left out: the integration and Rust tests, most e2e and simulator tests, and ${SLOW_UNIT_FILES.length} slow files of unit tests.
\`npm test -- --all\` runs what CI does, and \`npm run gate\` the rest.`;

const USAGE = `npm test                        the short suite
npm test -- PATH… [OPTION…]     the tests of files or folders, with their long cases
npm test -- --all               what CI runs
npm test -- STAGE [OPTION…]     one stage of that: ${Object.keys(STAGES).join(', ')}

Options go to Node's test runner, for example --test-name-pattern=TEXT.`;

async function main(args: readonly string[]): Promise<void> {
	const selection = args.filter((word) => word !== '--all');
	if (args[0] === '--help') {
		console.log(USAGE);
	} else if (args.length === 0) {
		await runStages(SHORT, [], LANES, new QuietOutput());
		console.log(`\n${LEFT_OUT}`);
	} else if (selection.length === 0 || selection[0] in STAGES) {
		await runStages(STAGES, selection, LANES, new QuietOutput());
	} else {
		await runPaths(selection, STAGES);
	}
}

if (import.meta.main) await main(process.argv.slice(2));
