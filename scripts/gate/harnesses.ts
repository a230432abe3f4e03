/** What the gate runs. A stage is named for what it protects, and consists of harnesses. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { CASES as DRILL_CASES } from '../../test/sim/whole/drill/cases/index.ts';
import { SAMPLE as DRILL_SAMPLE } from '../../test/sim/whole/drill/sample.ts';
import { FAULTS } from '../../test/sim/whole/faults/index.ts';
import { TASKS as OPERATOR_TASKS } from '../../test/sim/whole/operator/draw.ts';
import { REPOSITORY, type Stage, simulations, tests } from '../stages.ts';
import { ACTIONLINT, ARM64, GPU_TOOLS, LOTUS, PROMETHEUS, SYSTEMD } from './needs.ts';

export const STAGE_NAMES = ['package', 'nodes', 'prover', 'core', 'formats', 'processes', 'lotus'] as const;
export type StageName = (typeof STAGE_NAMES)[number];

/** How the gate runs a harness. */
export interface Form {
	/** An estimate of its time on two cores, beside another harness. It orders the run, and gives the time left. */
	readonly minutes: number;
	/** Its arguments. SEED stands for the gate's seed. */
	readonly args?: string;
}

export interface Harness extends Stage {
	readonly stage: StageName;
	/** Without this form, only `--long` runs the harness. */
	readonly usual?: Form;
	/** What `--long` runs in place of the usual form. */
	readonly long?: Form;
}

const hasSweep = (file: string): boolean => readFileSync(file, 'utf8').includes('/sweep.ts');

/** Runs the cases and the long tests that `npm test -- --all` omits from the stage's files. */
function restOf({ command, files = [] }: Stage): Stage {
	const paths = globSync(files.map((pattern) => join(REPOSITORY, pattern)));
	return { command: `env GATE_SWEEPS=1 ${command} --test-only`, files: paths.filter(hasSweep) };
}

function coreSeeds(flags: string, minutes: number): Harness {
	return {
		stage: 'core',
		command: `npm run sim -- ${flags}`,
		usual: { minutes, args: '--seeds 50 --first-seed SEED' },
		long: { minutes: 4 * minutes, args: '--seeds 200 --first-seed SEED' },
	};
}

/** Consecutive seeds take the kinds of faults in turn, and so do the operator's tasks. */
const FAULT_KINDS = Object.keys(FAULTS).length;
const DRILL_REST = Object.keys(DRILL_CASES).filter((name) => !DRILL_SAMPLE.includes(name));

export const HARNESSES: Readonly<Record<string, Harness>> = {
	service: { stage: 'package', command: 'node test/long/service/main.ts', needs: SYSTEMD, usual: { minutes: 44 } },
	install: { stage: 'package', ...tests('test/long/install.check.ts'), usual: { minutes: 9 } },
	workflows: { stage: 'package', command: 'actionlint', needs: ACTIONLINT, usual: { minutes: 1 } },

	whole: {
		stage: 'nodes',
		command: 'npm run sim -- --whole',
		usual: { minutes: 36, args: `--seeds ${FAULT_KINDS} --first-seed SEED --jobs 1` },
		long: { minutes: 72, args: `--seeds ${2 * FAULT_KINDS} --first-seed SEED --jobs 1` },
	},
	drill: { stage: 'nodes', command: 'npm run drill --', usual: { minutes: 12, args: DRILL_REST.join(' ') } },
	operator: {
		stage: 'nodes',
		command: 'node test/sim/whole/operator/main.ts',
		usual: { minutes: 6, args: `--first-seed SEED --count ${OPERATOR_TASKS.length}` },
		long: { minutes: 25, args: '--first-seed SEED' },
	},
	'short-faults': {
		stage: 'nodes',
		command: 'node test/sim/whole/short-faults/main.ts',
		usual: { minutes: 1, args: '--seed SEED' },
		long: { minutes: 15 },
	},
	'ordinary-month': {
		stage: 'nodes',
		...tests('test/long/ordinary-month.check.ts'),
		usual: { minutes: 5, args: '--test-name-pattern=needless' },
		long: { minutes: 12 },
	},
	'bad-week': { stage: 'nodes', command: 'node test/long/bad-week.ts', usual: { minutes: 6 } },
	sweeps: { stage: 'nodes', ...restOf(simulations(['test/{sim,whole}/**/*.test.ts'])), long: { minutes: 27 } },

	native: { stage: 'prover', command: 'node scripts/test-native.ts --ignored', usual: { minutes: 20 } },
	gpu: { stage: 'prover', command: 'node scripts/test-gpu.ts', needs: GPU_TOOLS, usual: { minutes: 13 } },
	arm64: { stage: 'prover', ...tests('test/long/arm64.check.ts'), needs: ARM64, usual: { minutes: 1 } },

	sim: coreSeeds('--against 0.5', 1),
	fees: coreSeeds('--fees --recoveries', 2),
	attached: coreSeeds('--attached --recoveries', 4),
	borrowed: coreSeeds('--borrowed --recoveries', 2),
	scenarios: {
		stage: 'core',
		command: 'node --max-semi-space-size=32 test/sim/core/scenario-main.ts',
		usual: { minutes: 1, args: '--first-seed SEED' },
	},
	mutants: { stage: 'core', command: 'node test/long/mutants/run.ts', long: { minutes: 30 } },

	conformance: {
		stage: 'formats',
		command: 'node test/conformance/main.ts',
		usual: { minutes: 1, args: '--seed SEED' },
	},
	'conformance-control': { stage: 'formats', ...tests('test/conformance/control.test.ts'), long: { minutes: 1 } },
	prometheus: {
		stage: 'formats',
		...tests('test/long/{alert-rules,prometheus}.check.ts'),
		needs: PROMETHEUS,
		usual: { minutes: 2 },
	},
	releases: { stage: 'formats', ...restOf(tests('test/e2e/**/*.test.ts')), isAlone: true, usual: { minutes: 10 } },

	rehearsal: { stage: 'processes', ...tests('test/long/rehearsal.check.ts'), usual: { minutes: 9 } },
	interop: {
		stage: 'processes',
		command: 'npm run interop --',
		usual: { minutes: 9, args: '--faults kill empty-mount --epochs-left 8' },
	},
	bench: { stage: 'processes', command: 'npm run bench -- --short', long: { minutes: 30 } },

	lotus: {
		stage: 'lotus',
		command: 'node test/long/lotus/main.ts',
		needs: LOTUS,
		isAlone: true,
		usual: { minutes: 55 },
	},
};
