/** `npm test [-- NAME [OPTION…]]` and `npm run test:quick`. scripts/gate.ts has the longer harnesses. */
import { runStages, type Stages, tests } from './stages.ts';

const types = { command: 'npm run --silent check --' };
const unit = { command: 'node scripts/test-unit.ts' };

export const STAGES: Stages = {
	types,
	worker: { command: 'npm run --silent build:native --' },
	unit,
	sim: { command: 'node scripts/test-unit.ts', files: 'test/sim/**/*.test.ts' },
	native: { command: 'node scripts/test-native.ts' },
	integration: tests('test/integration/**/*.test.ts', 2),
	e2e: tests('test/e2e/**/*.test.ts', 3),
};

/** These need no Rust. */
const QUICK: Stages = {
	types,
	lint: { command: 'biome ci . && oxlint --type-aware --deny-warnings' },
	unit,
	sim: { command: 'npm run --silent sim -- --seeds 6 --nodes 5 --jobs 2' },
};

if (import.meta.main) {
	const args = process.argv.slice(2);
	if (args[0] === '--quick') runStages(QUICK, args.slice(1));
	else runStages(STAGES, args);
}
