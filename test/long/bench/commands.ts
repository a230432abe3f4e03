/**
 * Times the report commands as whole processes against a busy node.
 *
 * Usage: npm run bench -- commands [--runs N] [MAIN], where MAIN is the CLI's entry point, such as dist/cli/main.js.
 */
import { execFile } from 'node:child_process';
import { parseArgs, promisify } from 'node:util';
import { CLI_MAIN } from '../../support/cli.ts';
import { startBusyNode } from './busy-node.ts';

const { values, positionals } = parseArgs({
	allowPositionals: true,
	options: { runs: { type: 'string', default: '3' } },
});
const RUNS = Number(values.runs);
const COMMANDS = [
	'version',
	'nodes',
	'claims',
	'claims --all --detail',
	'plan --lose node-20 --add 5PiB',
	'maintenance node-20 --minutes 40',
	'history',
	'history --csv',
	'history --json',
];

await using stack = new AsyncDisposableStack();
const { home } = await startBusyNode(stack);

/** CPU time shows what a command costs even on a busy machine. */
const REPORT_CPU = 'data:text/javascript,process.on("exit",()=>console.error(JSON.stringify(process.cpuUsage())))';
const cpuMs = ({ user, system }: NodeJS.CpuUsage) => Math.round((user + system) / 1000);
for (const command of COMMANDS) {
	const line = ['--import', REPORT_CPU, positionals[0] ?? CLI_MAIN, ...command.split(' ')];
	if (command !== 'version') line.push('--home', home);
	const runs = [];
	for (let i = 0; i < RUNS; i++) {
		const start = performance.now();
		const cpu = process.cpuUsage();
		const { stdout, stderr } = await promisify(execFile)(process.execPath, line, {
			maxBuffer: 2 ** 28,
			encoding: 'buffer',
		});
		const wallMs = Math.round(performance.now() - start);
		runs.push({
			command,
			wallMs,
			cliCpuMs: cpuMs(JSON.parse(String(stderr))),
			nodeCpuMs: cpuMs(process.cpuUsage(cpu)),
			bytes: stdout.length,
		});
	}
	console.log(JSON.stringify(runs.sort((a, b) => a.wallMs - b.wallMs)[RUNS >> 1]));
}
