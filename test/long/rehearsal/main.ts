/**
 * `npm run rehearsal` proves a mainnet-size deadline with real processes on the embedded chain: one chain and submitter
 * node, four storage nodes and two provers. The miner has 1.3 million indexed sectors of 32 GiB and four full
 * partitions due. A storage node whose due sectors have other copies is killed midway. Vanilla proofs, streams, Merkle
 * checks, verification, submission and disputes are real. These parts are not:
 *
 * - Due sectors are sparse files of zeros with real trees, so disk seeks are not measured. The other sectors are only
 *   links, so the pre-check is off.
 * - The deadline stays open for 900 epochs, so a slow machine still passes. The output says whether the proofs would
 *   fit mainnet's 40 minutes.
 * - By default, `test/support/fakes/trapdoor-prover.ts` forges the SNARK with the test setup's secrets.
 *
 * `npm run rehearsal -- --snark real` proves one full partition with the built-in prover. It needs 14 GB of free memory
 * and 62 to 64 GB of disk.
 * `--params DIR` keeps the generated parameters. Zero-filled sectors prove faster than sealed data, so the time is a
 * lower bound.
 * `--size 64GiB` runs either form with sectors of 64 GiB, in partitions of 2,300.
 *
 * A skip, miss, duplicate message or lost dispute exits with 1 and keeps the logs. A missed performance target only
 * prints `MISSED`.
 * The last line of `--json` includes these fields, with null for anything not measured:
 *
 *     {"ok","snark","sectorSize","miners","indexedSectors","partitions","provenSectors","skipped","missed","recovered",
 *      "stageMs":{},"peakRssMb":{},"eventLoopP99Ms","idleCallsPerEpoch","targets":[],"failures":[]}
 *
 * disk.ts, fleet.ts, machines.ts and slots.ts describe the other forms, and main.test.ts runs a small version of each.
 */

import { execFile } from 'node:child_process';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { raceSignal } from 'race-signal';
import { onEnd } from '../../../src/cli/process/end-signals.ts';
import { openScratch } from '../../../src/cli/process/scratch.ts';
import { isPosterError } from '../../../src/domain/errors.ts';
import { checkMessages } from './chain-messages.ts';
import { disputeProofs, proveDeadline, submitProofs } from './deadline.ts';
import { loseDisk, powerOf, proveAgain, restoreDisk } from './disk.ts';
import { measureIdleCalls, seedPAuxCopies, settleFleet, timeReports } from './fleet.ts';
import { emptyReport, rehearseMachines } from './machines.ts';
import { Mesh } from './mesh.ts';
import { type Options, parseOptions, USAGE } from './options.ts';
import { FIRST_PERIOD } from './plan.ts';
import { prepare } from './prepare.ts';
import { makeReport, note, type Results, reportText, SNARK_NOTICE } from './report.ts';
import { rehearseSlots } from './slots.ts';
import { TURN_METER_OPTION } from './turn-meter.ts';

async function rehearse(folder: string, options: Options, results: Results, signal: AbortSignal) {
	const { stageMs } = results;
	const timed = async <T>(stage: string, run: () => Promise<T>) => {
		const startMs = performance.now();
		const result = await run();
		stageMs[stage] = Math.round(performance.now() - startMs);
		return result;
	};
	const tools = await timed('prepare', () => prepare(folder, options, signal));
	process.env['NODE_OPTIONS'] = `${process.env['NODE_OPTIONS'] ?? ''} ${TURN_METER_OPTION}`;
	{
		await using mesh = await timed('fixture', () => Mesh.create(folder, tools, options));
		results.peaks = mesh.peaks;
		if (options.fleet) {
			await seedPAuxCopies(mesh);
			await mesh.cluster.chain.call('Devnet.Resume');
		}
		results.index = await mesh.index();
		stageMs['index'] = results.index.ms;
		stageMs['warmRestart'] = options.loseDisk || options.fleet ? null : await mesh.warmRestart('storage-1');
		if (options.fleet) {
			await timed('settle', () => settleFleet(mesh));
			results.idle = await timed('idle', () => measureIdleCalls(mesh));
			results.reports = await timed('reports', () => timeReports(mesh));
		}
		const atStart = await powerOf(mesh);
		if (options.loseDisk) await timed('loseDisk', () => loseDisk(mesh));
		const { stageMs: steps, ...proving } = await proveDeadline(mesh);
		results.proving = proving;
		Object.assign(stageMs, steps);
		await timed('submit', () => submitProofs(mesh, FIRST_PERIOD));
		results.chain = await timed('dispute', () => disputeProofs(mesh));
		if (options.loseDisk) {
			const afterLoss = await powerOf(mesh);
			await timed('recover', () => restoreDisk(mesh));
			const outcome = await timed('nextDeadline', () => proveAgain(mesh));
			const powerBytes = { atStart, afterLoss, atEnd: await powerOf(mesh) };
			results.recovery = { ...outcome, powerBytes, messages: await timed('decode', () => checkMessages(mesh)) };
		}
	}
	if (!options.benchmarks) return;
	note('Benchmark: the index at a tenth of the size.');
	results.baseline = await timed('baseline', async () => {
		const tenth = {
			sectors: Math.ceil(options.sectors / 10),
			partitionSectors: Math.ceil(options.partitionSectors / 10),
		};
		await using mesh = await Mesh.create(join(folder, 'baseline'), tools, { ...options, ...tenth });
		return await mesh.index();
	});
	note('Benchmark: checked streams against plain HTTP.');
	results.streamPercent = await timed('streams', () => benchmarkStreams(signal));
}

async function benchmarkStreams(signal: AbortSignal): Promise<number> {
	const program = resolve(import.meta.dirname, '../bench/streams.ts');
	const { stdout } = await promisify(execFile)(process.execPath, [program], { signal });
	return JSON.parse(stdout.trim().split('\n').at(-1) ?? '').checkedPercentOfHttp;
}

function describe(error: unknown) {
	if (isPosterError(error) && error.advice !== undefined) return `${error.message}. ${error.advice}`;
	return error instanceof Error ? error.message : String(error);
}

async function runMiners(folder: string, options: Options, signal: AbortSignal) {
	const results: Results = { stageMs: {} };
	try {
		await raceSignal(rehearse(folder, options, results, signal), signal);
	} catch (error) {
		results.error = describe(error);
	}
	results.stageMs['total'] = Math.round(performance.now());
	const report = makeReport(options, results);
	console.log(reportText(report));
	return report;
}

/** These forms fill in their own report. */
async function runOtherForm(folder: string, options: Options, signal: AbortSignal) {
	const [report, run] =
		options.machines > 0 ? [emptyReport(options), rehearseMachines] : [{ ok: false }, rehearseSlots];
	try {
		await raceSignal(run(folder, options, report, signal), signal);
		note(report.ok ? 'Passed: every sector is proven.' : `Failed: ${JSON.stringify(report)}`);
		return report;
	} catch (error) {
		note(`Failed: ${describe(error)}`);
		return { ...report, ok: false, error: describe(error) };
	}
}

async function main() {
	const options = parseOptions(process.argv.slice(2));
	if (options.help) {
		console.log(USAGE);
		return 0;
	}
	const scratch = await openScratch('poster-rehearsal-', options.dir);
	// Without this, the next run would delete the logs and proofs of one that was killed.
	await scratch.keep();
	note(SNARK_NOTICE[options.snark]);
	note(`Files of this run: ${scratch.path}`);
	const interrupt = new AbortController();
	onEnd(() => interrupt.abort(new Error('Interrupted.')));
	const isOtherForm = options.machines > 0 || options.provers.length > 0;
	const report = await (isOtherForm ? runOtherForm : runMiners)(scratch.path, options, interrupt.signal);
	if (options.keep || !report.ok) console.log(`Logs, homes and proofs are kept in ${scratch.path}`);
	// fs.rm would start millions of unlink calls at once.
	else await promisify(execFile)('rm', ['-rf', scratch.path]);
	if (options.json) console.log(JSON.stringify(report));
	return report.ok ? 0 : 1;
}

// Exiting kills any node that an interrupt left running.
try {
	process.exit(await main());
} catch (error) {
	console.error(`${describe(error)}\nSee \`npm run rehearsal -- --help\`.`);
	process.exit(2);
}
