/** Runs fault cases side by side, each on a mesh of its own. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CASES, type Case } from './cases.ts';
import { openShared } from './rig.ts';
import { type Outcome, Trial } from './trial.ts';

/** `only`, `faults` and `kind` narrow the selection. */
export function selectCases({ only, faults, kind }): Case[] {
	const allows = (list, value: string) => !Array.isArray(list) || list.includes(value);
	return CASES.filter(
		({ adapter, faultName, options }) =>
			allows(only, adapter) && allows(faults, faultName) && (kind ?? options.kind) === options.kind,
	);
}

/** Keeps the nodes' logs if a case fails. `lost` and `falseFaults` count the cases that are not unwinnable. */
export async function runFaults(cases: readonly Case[], { jobs = 12, epochsLeft }, report) {
	const root = await mkdtemp(join(tmpdir(), 'poster-faults-'));
	await using stack = new AsyncDisposableStack();
	let ok = false;
	stack.defer(() => (ok ? rm(root, { recursive: true }) : void process.stderr.write(`Logs: ${root}/logs\n`)));
	const shared = await openShared(root, stack);
	const rows = [];
	const queue = cases.values();
	const work = async () => {
		for (const each of queue) {
			const started = performance.now();
			const outcome = await new Trial(each, shared, epochsLeft).run(join(root, each.name.replaceAll('/', '.')));
			const row = { case: each.name, ...judge(each, outcome), ms: Math.round(performance.now() - started) };
			rows.push(row);
			report(row);
		}
	};
	await Promise.all(Array.from({ length: jobs }, work));
	ok = rows.every((row) => row.ok);
	const winnable = rows.filter(({ verdict }) => verdict !== 'unwinnable');
	const faults = {
		cases: rows.length,
		lost: winnable.filter(({ lost }) => lost !== undefined).length,
		falseFaults: winnable.filter(({ falseFaults }) => falseFaults.length > 0).length,
		errors: rows.filter(({ verdict }) => verdict === 'error').length,
		verified: rows.reduce((sum, { verified }) => sum + verified, 0),
		unwinnable: cases.flatMap(({ name, unwinnable }) => (unwinnable ? [{ case: name, reason: unwinnable }] : [])),
	};
	return { ok, faults };
}

/** Being unwinnable excuses only a loss. A case that is won after all shows that the list or the model is wrong. */
export function judge({ unwinnable }: Case, outcome: Outcome) {
	const { lost, falseFaults, error } = outcome;
	const verdict = (name: string, ok = false) => ({ ok, verdict: name, ...outcome });
	if (error !== undefined) return verdict('error');
	if (unwinnable !== undefined) {
		if (lost !== undefined) return verdict('unwinnable', true);
		return { ...verdict('error'), error: 'the case is listed as unwinnable, but was not lost' };
	}
	if (lost !== undefined) return verdict('lost');
	return falseFaults.length > 0 ? verdict('false fault') : verdict('won', true);
}
