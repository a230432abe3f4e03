/**
 * `npm run bench -- NAME [OPTION…]`: runs one benchmark. Without a name, it lists them.
 * `npm run bench -- --short [NAME]` runs the short forms, which only show that each benchmark still works: a
 * wrong result fails one, and a missed performance target does not. They need Go, FUSE and Chromium.
 */
import type { Need } from '../../../scripts/needs.ts';
import { runStages, type Stage } from '../../../scripts/stages.ts';

const GO: Need = { probe: 'command -v go', what: 'Go' };

const own = (file: string, ...flags: readonly string[]): string =>
	['node', ...flags, `test/long/bench/${file}.ts`].join(' ');
const RUST = 'node scripts/bench-prover.ts';

type Benchmark = readonly [subject: string, command: string, shortOptions: string, needs?: Need];

// biome-ignore format: one row per benchmark
const BENCHMARKS: Readonly<Record<string, Benchmark>> = {
	prover: ['a whole proof, compared with bellperson', RUST, '--sectors 2 --repetitions 1'],
	'gpu-host': ["the host's side of a GPU proof", `${RUST} gpu-host`, '--sectors 8'],
	msm: ['MSMs, compared with blst and gnark-crypto', `${RUST} msm`, '--g1 12 --g2 10 --repetitions 1', GO],
	winning: ['a 32 GiB WinningPoSt, compared with rust-fil-proofs, and through a mesh', own('winning'), '--mesh-only --requests 1'],
	storage: ['indexing 1.3 million sectors', own('storage'), '--sectors 10000'],
	health: ['watching 1.3 million scattered sectors', own('health'), ''],
	read: ['vanilla proofs from slow storage, compared with rust-fil-proofs', own('read'), '--only nas --max-sectors 2'],
	repair: ['rebuilding tree files, compared with rust-fil-proofs', own('repair'), '4'],
	precheck: ['the CPU time of the pre-check', own('precheck'), '15'],
	streams: ['transferring the vanilla proofs of a partition', own('streams'), '--repetitions 1'],
	requests: ['requested proofs through the Curio adapter', own('requests'), '--runs 1'],
	adapters: ['the Lotus and Damocles adapters at full size', own('adapters'), ''],
	fleet: ['the full node calls and CPU time of 40 miners', own('fleet'), '--miners 4 --epochs 2 --epoch-ms 2000'],
	dashboard: ["the dashboard's load time with 40 miners and 90 days", own('dashboard'), '--runs 1'],
	machines: ['the faults and the CPU time of a site with 200 members and 40 miners, in virtual time', own('machines', '--max-old-space-size=16000', '--external-memory-accounted-in-global-limit', '--max-semi-space-size=64'), '--machines 36 --miners 2 --disks 2'],
};

const isShort = process.argv[2] === '--short';
const args = process.argv.slice(isShort ? 3 : 2);
const [name = '--help'] = args;
if (Object.hasOwn(BENCHMARKS, name) || (isShort && args.length === 0)) {
	const stages = Object.entries(BENCHMARKS).map(([known, [, command, options, needs]]): [string, Stage] => [
		known,
		{ command: isShort ? `${command} ${options}` : command, needs },
	]);
	await runStages(Object.fromEntries(stages), args);
} else {
	const list = Object.entries(BENCHMARKS).map(([known, [subject]]) => `  ${known.padEnd(10)} ${subject}\n`);
	if (name !== '--help') process.stderr.write(`There is no benchmark "${name}".\n`);
	process.stdout.write(`npm run bench -- [--short] NAME [options]\n${list.join('')}`);
	process.exitCode = name === '--help' ? 0 : 2;
}
