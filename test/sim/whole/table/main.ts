/**
 * The table of single failures. In each cell the miner software is healthy, the operator has done one step of the guides
 * (steps.ts), and one thing fails (failures.ts). No sector whose files are whole may then be lost, except in the cells
 * of losses.ts and open-faults.ts. cell.ts explains the names.
 *
 *     node test/sim/whole/table/main.ts                       every cell
 *     node test/sim/whole/table/main.ts attached/prover-dies  the cells that have all these words
 *     node test/sim/whole/table/main.ts 'full-node-*' open    those of either filter; `open` and `loss` name the lists
 *     node test/sim/whole/table/main.ts NAME --trace          one cell, which need not be in the table
 *
 * A cell repeats exactly. Its result is kept until a source changes, so the same command resumes a stopped run.
 * The run fails if a cell loses more than its list allows, or has a flaw that judge.ts describes.
 */
import { matchesGlob } from 'node:path';
import { Command } from 'commander';
import { cellOf } from './cell.ts';
import { allCells } from './cells.ts';
import { expectedOf, flawOf, judge } from './judge.ts';
import { playCells } from './play.ts';
import { ResultRecord } from './record.ts';

const COMMAND = 'node test/sim/whole/table/main.ts';

const command = new Command(COMMAND)
	.argument('[filters...]', 'names of cells, or some of their words with / between them')
	.option('--list', 'only print the names')
	.option('--trace', 'print the logs and the notifications')
	.option('--real-pace', 'run the background tasks as often as a small node does; see pace.ts')
	.option('--fresh', 'ignore the results of earlier runs')
	.option('--jobs <count>', 'processes that run side by side', (text) => Math.max(1, Math.floor(Number(text)) || 1), 1)
	.parse();
const options = command.opts();
const table = allCells();

function select(filter: string): string[] {
	if (cellOf(filter)) return [filter];
	const found = table.filter((name) => {
		const words = [...name.split('/'), expectedOf(name).state];
		return filter.split('/').every((pattern) => words.some((word) => matchesGlob(word, pattern)));
	});
	return found.length > 0 ? found : command.error(`No cell matches "${filter}". --list prints their names.`);
}

const names = command.args.length > 0 ? [...new Set(command.args.flatMap(select))] : table;
if (options.list) {
	console.log(names.join('\n'));
} else {
	const record = new ResultRecord();
	const earlier = options.fresh || options.trace || options.realPace ? new Map() : record.read();
	const total = { cells: names.length, kept: 0, loss: 0, open: 0, better: 0, FAIL: 0, cpuSeconds: 0 };
	const report = ({ name, error, cpuMs = 0, ...result }): void => {
		const { lost, summary } = result;
		const flaw = error ? undefined : flawOf(name, result);
		const state = error || flaw ? 'FAIL' : judge(name, lost);
		const reason = flaw ?? expectedOf(name).reason;
		total[state]++;
		total.cpuSeconds += cpuMs / 1_000;
		console.log(`${state.padEnd(6)} ${name}: ${error ?? `lost ${lost} of ${summary}`}${reason ? ` [${reason}]` : ''}`);
	};
	for (const name of names) if (earlier.has(name)) report(earlier.get(name));
	const unplayed = names.filter((name) => !earlier.has(name));
	await playCells(unplayed, options, (name, { trace, ...result }) => {
		if (trace) console.log(trace.join('\n'));
		if (!result.error && !options.realPace) record.add({ name, ...result });
		report({ name, ...result });
	});
	if (total.FAIL > 0) console.log(`Repeat a cell with: ${COMMAND} NAME --trace`);
	if (total.better > 0) console.log('Some cells lose less than their list says. Update it.');
	console.log(JSON.stringify({ ok: total.FAIL === 0, ...total, cpuSeconds: Math.round(total.cpuSeconds) }));
	process.exitCode = total.FAIL === 0 ? 0 : 1;
}
