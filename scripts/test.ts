/**
 * `npm test` and `npm run test:quick`: runs the stages in order and prints the duration of each. A failed stage does not
 * stop the later ones, so one run shows every failure.
 */
import { spawnSync } from 'node:child_process';

/** Each stage is an npm script with its arguments. */
const QUICK = ['check', 'lint:ts', 'test:unit', 'sim -- --seeds 6 --nodes 5 --jobs 2'];
const ALL = [
	...['check', 'build:native', 'test:unit', 'test:sim', 'test:native'],
	...['test:conformance', 'test:integration', 'test:e2e'],
];

interface Outcome {
	readonly stage: string;
	readonly seconds: number;
	readonly passed: boolean;
}

function run(stage: string): Outcome {
	process.stdout.write(`\n> npm run ${stage}\n`);
	const startedMs = performance.now();
	const { status } = spawnSync('npm', ['run', '--silent', ...stage.split(' ')], { stdio: 'inherit' });
	return { stage, seconds: (performance.now() - startedMs) / 1000, passed: status === 0 };
}

function line({ stage, seconds, passed }: Outcome): string {
	return `${passed ? 'passed' : 'FAILED'} ${seconds.toFixed(0).padStart(5)} s  ${stage}\n`;
}

const outcomes = (process.argv[2] === 'quick' ? QUICK : ALL).map(run);
const total: Outcome = {
	stage: 'total',
	seconds: outcomes.reduce((sum, { seconds }) => sum + seconds, 0),
	passed: outcomes.every(({ passed }) => passed),
};
process.stdout.write(`\n${[...outcomes, total].map(line).join('')}`);
process.exitCode = total.passed ? 0 : 1;
