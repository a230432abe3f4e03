/** `npm run bench -- NAME [OPTION…]`: runs one benchmark. Without a name, it lists them. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';

const RUST = '../../../scripts/bench-prover.ts';
/** The subject of each benchmark, then its file and arguments. */
const BENCHMARKS = new Map<string, readonly [string, string, ...string[]]>([
	['prover', ['a whole proof, compared with bellperson', RUST]],
	['msm', ['multi-scalar multiplication, compared with blst and gnark-crypto', RUST, 'msm']],
	['ifma', ['the instruction counts of the IFMA arithmetic', 'ifma.ts']],
	['winning', ['a 32 GiB WinningPoSt, compared with rust-fil-proofs, and through a mesh', 'winning.ts']],
	['check', ['checking vanilla proofs', 'check.ts']],
	['verify', ['verifying a proof', 'verify.ts']],
	['storage', ['indexing 1.3 million sectors', 'storage.ts']],
	['read', ['vanilla proofs from slow storage, compared with release 0.2 and rust-fil-proofs', 'read.ts']],
	['repair', ['rebuilding tree files, compared with rust-fil-proofs', 'repair.ts']],
	['precheck', ['the CPU time of the pre-check', 'precheck.ts']],
	['streams', ['transferring the vanilla proofs of a partition', 'streams.ts']],
	['flood', ['a node that a member floods', 'flood.ts']],
	['requests', ['requested proofs through the Curio adapter', 'requests.ts']],
	['recovery', ['checking and declaring 100,000 faulty sectors', 'recovery.ts']],
	['rehearsal', ['the continuous rehearsal with 50 members', 'rehearsal.ts']],
	['fleet', ['the full node calls and CPU time of 40 miners, compared with release 0.5', 'fleet.ts']],
	['recorder', ['the flight recorder', 'recorder.ts']],
	['dashboard', ['the dashboard', 'dashboard.ts']],
	['commands', ['the report commands', 'commands.ts']],
]);

const [name, ...options] = process.argv.slice(2);
const benchmark = BENCHMARKS.get(name ?? '');
if (benchmark === undefined) {
	const list = [...BENCHMARKS].map(([known, [subject]]) => `  ${known.padEnd(10)} ${subject}\n`).join('');
	const isUnknown = name !== undefined && name !== '--help';
	if (isUnknown) process.stderr.write(`There is no benchmark "${name}".\n`);
	process.stdout.write(`npm run bench -- NAME [options]\n${list}`);
	process.exitCode = isUnknown ? 2 : 0;
} else {
	const [, file, ...args] = benchmark;
	const command = [join(import.meta.dirname, file), ...args, ...options];
	process.exitCode = spawnSync(process.execPath, command, { stdio: 'inherit' }).status ?? 1;
}
