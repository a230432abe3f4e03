/**
 * `npm run gate -- mutants [NAME …]`: checks that the tests detect broken invariants. Each patch in this folder breaks one
 * in a copy of the sources. Its tests must pass without the patch, and one must fail with it. Each core has a copy.
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { MUTANTS, type Mutant, testOf } from './catalogue.ts';

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
/** A generous timeout. A command that hangs does not count as a catch. */
const COMMAND_MS = 180_000;
/** What the tests need of the repository. Some of them read the manual, to do what it says. */
const COPIED = ['src', 'test', 'docs', 'package.json'];

interface Run {
	readonly failed: boolean;
	/** What made it fail, in a line. */
	readonly why: string;
	/** The run is inconclusive: it hung, matched no test, or failed to load. */
	readonly useless: boolean;
}

async function run(folder: string, catcher: string): Promise<Run> {
	const { file, option } = testOf(catcher);
	const child = spawn(process.execPath, [option, file], {
		cwd: folder,
		timeout: COMMAND_MS,
		killSignal: 'SIGKILL',
		stdio: ['ignore', 'pipe', 'pipe'],
		// Node checks each cached file against its source, so a patched file is compiled again.
		env: { ...process.env, NODE_TEST_CONTEXT: '', NODE_COMPILE_CACHE: join(folder, 'compile-cache') },
	});
	const [stdout, stderr, [status, signal]] = await Promise.all([
		text(child.stdout),
		text(child.stderr),
		once(child, 'close'),
	]);
	const told = `${stdout}${stderr}`;
	if (signal !== null) return { failed: false, why: `ended by ${signal}`, useless: true };
	const isProgram = !/SyntaxError|ReferenceError|ERR_MODULE_NOT_FOUND/.test(told);
	const nothingRan = /^(?:ℹ|#) (?:pass 0|tests 0)$/m.test(told) && status === 0;
	if (nothingRan) return { failed: false, why: 'no test has this name, or it is marked LONG', useless: true };
	const line = /^\s*(?:error: |Error: |AssertionError[^:]*: |line \d+: )(.*)$/m.exec(told)?.[0].trim() ?? '';
	const why = isProgram ? line.slice(0, 100) : told.slice(0, 2_000);
	return { failed: status !== 0, why, useless: !isProgram };
}

function patch(folder: string, mutant: Mutant, back: boolean): string | null {
	const args = ['apply', '-C1', ...(back ? ['-R'] : []), mutant.path];
	const { status, stderr } = spawnSync('git', args, { cwd: folder, encoding: 'utf8' });
	return status === 0 ? null : stderr.trim();
}

/** Returns null if the mutant was caught, or else the problem. */
async function judge(folder: string, mutant: Mutant): Promise<string | null> {
	const since = performance.now();
	const refusal = patch(folder, mutant, false);
	if (refusal !== null) return `${mutant.path} no longer applies; regenerate it: ${refusal}`;
	let fault: string | null = 'no test failed';
	for (const catcher of mutant.catchers) {
		const { failed, why, useless } = await run(folder, catcher);
		if (useless) fault = `"${catcher}" is inconclusive: ${why}`;
		if (useless || !failed) continue;
		const seconds = ((performance.now() - since) / 1_000).toFixed(1);
		console.log(`caught  ${mutant.name.padEnd(34)} ${seconds.padStart(5)} s  ${catcher}: ${why}`);
		fault = null;
		break;
	}
	const stuck = patch(folder, mutant, true);
	if (stuck !== null) throw new Error(`the patch cannot be reverted: ${stuck}`);
	return fault;
}

/** Takes mutants from the queue until it is empty, and judges them in a copy of the sources. Returns the problems. */
async function judgeAll(queue: Mutant[], controls: Map<string, Promise<Run>>): Promise<string[]> {
	const folder = mkdtempSync(join(tmpdir(), 'poster-mutants-'));
	const control = async (catcher: string): Promise<string[]> => {
		if (!controls.has(catcher)) controls.set(catcher, run(folder, catcher));
		const { failed, useless, why } = await controls.get(catcher);
		return failed || useless ? [`"${catcher}" fails on the unbroken sources: ${why}`] : [];
	};
	try {
		for (const part of COPIED) cpSync(join(ROOT, part), join(folder, part), { recursive: true });
		symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'));
		const failures: string[] = [];
		for (let mutant = queue.shift(); mutant !== undefined; mutant = queue.shift()) {
			const [broken] = (await Array.fromAsync(mutant.catchers, control)).flat();
			const fault = broken ?? (await judge(folder, mutant));
			if (fault === null) continue;
			failures.push(`${mutant.name}: ${fault}`);
			console.log(`MISSED  ${mutant.name.padEnd(34)} ${mutant.breaks}`);
		}
		return failures;
	} finally {
		rmSync(folder, { recursive: true, force: true });
	}
}

const names = process.argv.slice(2);
const mutants = MUTANTS.filter(({ name }) => names.length === 0 || names.includes(name));
const queue = [...mutants];
const controls = new Map<string, Promise<Run>>();
const copies = Math.min(availableParallelism(), mutants.length);
const failures = (await Promise.all(Array.from({ length: copies }, () => judgeAll(queue, controls)))).flat();
for (const failure of failures) console.error(failure);
console.log(`${mutants.length} seeded bugs, ${failures.length} failures`);
if (failures.length > 0 || mutants.length === 0) process.exitCode = 1;
