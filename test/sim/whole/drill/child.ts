/** A child process of the drill. It runs each case that it is sent in a world of its own. */
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { World } from '../world.ts';
import { CASES } from './cases/index.ts';
import { LEAN } from './layouts.ts';
import type { Row } from './run.ts';
import { Trial } from './trial.ts';

async function runCase(name: string): Promise<Row> {
	const each = CASES[name];
	if (each.isReal) return runReal(name);
	using world = await World.start(each.layout ?? LEAN);
	const outcome = await new Trial(world).run(each);
	const ok = outcome.problems.length === 0;
	const row = { case: name, isFault: 'inject' in each, isAttached: world.callers.length > 0, ok, ...outcome };
	return ok ? row : { ...row, logs: saveLogs(name, world) };
}

async function runReal(name: string): Promise<Row> {
	await using stack = new AsyncDisposableStack();
	const world = await (await import('./namespaces.ts')).RealWorld.start(CASES[name].layout, stack);
	const outcome = await new Trial(world).run(CASES[name]);
	const row = { case: name, isFault: true, isAttached: false, ok: outcome.problems.length === 0, ...outcome };
	if (row.ok) world.bench.finish();
	return row.ok ? row : { ...row, logs: join(world.bench.folder, 'logs') };
}

function saveLogs(name: string, { logs }: World): string {
	const file = join(mkdtempSync(join(tmpdir(), 'poster-drill-')), `${name}.log`);
	const lines = logs.map(
		({ epoch, source, message, facts }) =>
			`${epoch} ${source}: ${message} ${inspect(facts, { breakLength: Infinity })}\n`,
	);
	writeFileSync(file, lines.join(''));
	return file;
}

process.on('message', (name: string) => void runCase(name).then((row) => process.send(row)));
