/** `npm test [-- NAME [OPTION…]]` and `npm run test:quick`. scripts/gate.ts has the longer harnesses. */
import { LANES, runStages, type Stages, tests, WORKER } from './stages.ts';

const types = { command: 'npm run --silent check --' };
const unit = { command: 'node scripts/test-unit.ts' };

/** The longest stages come first, so that the last ones to end are short. */
export const STAGES: Stages = {
	worker: WORKER,
	e2e: tests('test/e2e/**/*.test.ts', 2),
	sim: { command: 'node scripts/test-unit.ts', files: 'test/sim/**/*.test.ts' },
	integration: tests('test/integration/**/*.test.ts', 2),
	native: { command: 'node scripts/test-native.ts' },
	unit,
	types,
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
	if (args[0] === '--quick') await runStages(QUICK, args.slice(1));
	else await runStages(STAGES, args, LANES);
}
