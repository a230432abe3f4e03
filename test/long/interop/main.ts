/** `npm run interop` */
import { Command, Option } from 'commander';
import { ADAPTERS, runInterop } from './run.ts';

const options = new Command('npm run interop --')
	.description('Drives every adapter over real sockets and pipes with real proofs, and kills provers mid-request.')
	.option('--short', 'skip WinningPoSt, faults and restarts, and kill only one prover')
	.addOption(new Option('--only <adapter...>', 'run these adapters').choices(ADAPTERS))
	.option('--json', 'print one JSON line per step, then the totals')
	.parse()
	.opts();
const print = (json: object, text: string) => process.stdout.write(`${options.json ? JSON.stringify(json) : text}\n`);

process.stderr.write('Starting the nodes. The first run also builds the worker and the test parameters.\n');
const { ok, totals, kills } = await runInterop(options, (row) =>
	print(
		row,
		`${row.ok ? 'ok  ' : 'FAIL'} ${row.adapter}: ${row.step} (${(row.ms / 1000).toFixed(1)} s)${row.ok ? '' : `\n${row.error}`}`,
	),
);
const rows = Object.entries(totals).map(
	([name, { verified, failed }]) => `${name}: ${verified} verified, ${failed} failed`,
);
print(totals, ['', ...rows, `Provers killed mid-request: ${kills}`].join('\n'));
process.exitCode = ok ? 0 : 1;
