/**
 * The stages of the gate, each with one harness. Together with CI they run every test.
 * A fixed story needs no stage of its own: write it as a test, and one of the first three stages runs it.
 */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { GPU_TOOLS, LOTUS, SYSTEMD } from '../needs.ts';
import { REPOSITORY, type Stage, simulations, tests, unitTests } from '../stages.ts';
import type { Inputs } from './inputs.ts';

export interface Harness extends Stage, Inputs {
	/** Its measured time on two cores, beside another harness. It orders the run, and gives the time left. */
	readonly minutes: number;
	/** With `--long`, this command replaces the usual one. `$SEED` stands for the drawn seed. */
	readonly explore?: string;
	/** Only `--long` or its name runs it, because it has no tests of its own. */
	readonly isLongOnly?: boolean;
}

/** The tests of other stages, and the gate itself, whose only effect on a stage is its command line. */
const OTHER_CHECKS = ['**/*.test.ts', '**/*.story', 'scripts/gate/**', 'test/long/lotus/**', 'test/long/service/**'];
const CODE: Inputs = { ignores: [...OTHER_CHECKS, '**/*.md'] };
const CODE_AND_GUIDES: Inputs = { ...CODE, reads: ['docs/guides/**'] };
/** For a stage that installs the package, and follows the manual in it. */
const PACKAGE: Inputs = { ignores: [...OTHER_CHECKS, 'docs/development/**', 'CONTRIBUTING.md'] };
const RUST: Inputs = { ignores: [...OTHER_CHECKS, '**/*.md', 'src/**', 'test/**'], reads: ['test/vectors/native/**'] };

function filesImporting(name: string, patterns: readonly string[]): readonly string[] {
	const files = globSync(patterns, { cwd: REPOSITORY }).sort();
	return files.filter((file) => readFileSync(join(REPOSITORY, file), 'utf8').includes(`/support/${name}';`));
}

/** Runs the cases and the long tests that CI omits from the stage's files. */
function restOf({ command, files = [] }: Stage): Stage {
	return { command: `env GATE_SWEEPS=1 ${command} --test-only`, files: filesImporting('sweep.ts', files) };
}

function simulator(name: string, minutes: number): Harness {
	const command = `node --max-semi-space-size=32 test/sim/${name}/main.ts`;
	return { command, explore: `${command} --explore $SEED`, minutes, ...CODE };
}

const properties = unitTests(filesImporting('seeded.ts', ['test/{unit,conformance}/**/*.test.ts']));

export const HARNESSES: Readonly<Record<string, Harness>> = {
	simulations: { ...restOf(simulations(['test/{sim,whole}/**/*.test.ts'])), ...CODE_AND_GUIDES, minutes: 59 },
	processes: {
		...restOf(tests('test/{e2e,integration}/**/*.test.ts', 2)),
		...CODE,
		reads: ['docs/guides/**', 'docs/development/embedded-chain.md'],
		isAlone: true,
		minutes: 23,
	},
	long: {
		...tests('test/{long,conformance}/**/*.test.ts'),
		...PACKAGE,
		reads: ['docs/development/testing.md'],
		rebuildsDist: true,
		minutes: 34,
	},
	core: simulator('core', 3),
	whole: { ...simulator('whole', 53), ...CODE_AND_GUIDES },
	table: { command: 'node test/sim/whole/table/main.ts', ...CODE, minutes: 59 },
	native: { command: 'node scripts/test-native.ts --ignored', ...RUST, minutes: 35 },
	gpu: { command: 'node scripts/test-gpu.ts', files: ['test/gpu/*.test.ts'], ...CODE, needs: GPU_TOOLS, minutes: 35 },
	interop: {
		command: 'node test/long/interop/main.ts',
		options: ['--faults', 'kill', 'empty-mount', '--epochs-left', '8'],
		...CODE,
		minutes: 8,
	},
	service: {
		command: 'node test/long/service/main.ts',
		...PACKAGE,
		reads: ['test/long/service/**'],
		needs: SYSTEMD,
		rebuildsDist: true,
		minutes: 33,
	},
	lotus: {
		command: 'node test/long/lotus/main.ts',
		ignores: [...OTHER_CHECKS, '**/*.md', 'test/long/**', 'test/sim/**', 'test/conformance/**', 'bootstrap/ansible/**'],
		reads: ['docs/guides/**', 'test/long/lotus/**'],
		needs: LOTUS,
		isAlone: true,
		minutes: 57,
	},

	properties: { ...properties, explore: `env TEST_SEED=$SEED ${properties.command}`, isLongOnly: true, minutes: 4 },
	mutants: { command: 'node test/long/mutants/run.ts', isLongOnly: true, minutes: 12 },
	bench: { command: 'node test/long/bench/main.ts --short', isLongOnly: true, minutes: 20 },
};
