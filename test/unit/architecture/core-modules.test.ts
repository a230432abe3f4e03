import assert from 'node:assert/strict';
import { test } from 'node:test';
import { importsOf, sources } from './sources.ts';

/** Top to bottom. A module imports only the modules after it. */
const MODULES = [
	'recording',
	'reader',
	'poster',
	'views',
	'sync',
	'leases',
	'slots',
	'submission',
	'proofs',
	'sectors',
	'deadlines',
	'extensions',
	'membership',
	'runtime',
	'api',
];

function moduleOf(file: string): string | undefined {
	return /^core\/([\w-]+)/.exec(file)?.[1];
}

function violation(file: string, imported: string): string | undefined {
	const from = moduleOf(file);
	const to = moduleOf(imported);
	if (to === undefined || to === from) return undefined;
	if (from !== undefined && MODULES.indexOf(to) < MODULES.indexOf(from)) return 'upward';
	return [`core/${to}/index.ts`, `core/${to}.ts`].includes(imported) ? undefined : 'private';
}

/** The fields of `state` that the code changes directly. Changes through a local alias are not found. */
function writtenFields(code: string): string[] {
	const writes =
		/\bstate\.(\w+)(?:\.\w+)*?(?: (?:[-+]|\?\?|\|\||&&)?= |\+\+|--|\.(?:set|delete|obtain|push|splice)\()/g;
	return [...code.matchAll(writes)].map(([, field = '']) => field);
}

function ownedFields(module: string): string[] {
	const file = module === 'poster' ? 'core/poster.ts' : `core/${module}/state.ts`;
	const body = /interface (?:\w*State|Runtime)\s[\s\S]*?\n}/.exec(sources.get(file) ?? '')?.[0] ?? '';
	return [...body.matchAll(/^\t(?:readonly )?(\w+):/gm)].map(([, field = '']) => field);
}

test('every file of the core belongs to a listed module', () => {
	assert.deepEqual(new Set([...sources.keys()].flatMap((file) => moduleOf(file) ?? [])), new Set(MODULES));
});

test('a core module is imported only from above, and only through its public interface', () => {
	for (const file of sources.keys()) {
		for (const imported of importsOf(file)) assert.equal(violation(file, imported), undefined, `${file}: ${imported}`);
	}
});

test('a core module writes only its own state and the shared runtime', () => {
	for (const [file, code] of sources) {
		const module = moduleOf(file);
		if (module === undefined) continue;
		const allowed = [...ownedFields(module), ...ownedFields('runtime')];
		for (const field of writtenFields(code)) assert.ok(allowed.includes(field), `${file} writes state.${field}`);
	}
});

test('the checks detect upward imports, private imports and writes', () => {
	assert.equal(violation('core/proofs/results.ts', 'core/leases/index.ts'), 'upward');
	assert.equal(violation('core/leases/claiming/claim.ts', 'core/poster.ts'), 'upward');
	assert.equal(violation('core/leases/claiming/claim.ts', 'core/proofs/results.ts'), 'private');
	assert.equal(violation('node/run-node.ts', 'core/proofs/results.ts'), 'private');
	assert.deepEqual(writtenFields('state.a.b = 1; state.c.d.set(k, v); state.e === 1; state.f.get(k)'), ['a', 'c']);
});
