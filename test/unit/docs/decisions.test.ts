import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { UNSENT, WHY } from '../../../src/cli/render/claims.ts';
import { namesIn, page, rowsOf } from '../../support/pages.ts';
import { unionOf } from './source.ts';

const ROOT = join(import.meta.dirname, '../../..');
const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');
const written = page('decisions');
const core = globSync('src/core/**/*.ts', { cwd: ROOT }).map(read).join('\n');

test('docs/decisions.md lists every reason not to claim, as the CLI prints it', () => {
	const rows = rowsOf(written, 'Why not us').map(([why, words]) => [namesIn(why)[0], words]);
	const reasons = unionOf('WaitReason');
	assert.ok(reasons.length > 20);
	assert.deepEqual(Object.fromEntries(rows), Object.fromEntries(reasons.map((why) => [why, WHY[why]])));
});

test('docs/decisions.md lists every reason not to send, as the CLI prints it', () => {
	const rows = rowsOf(written, 'Why no message').flatMap(([reasons, words = '']) =>
		words === '' ? [] : namesIn(reasons).map((reason) => [reason, words]),
	);
	assert.deepEqual(Object.fromEntries(rows), UNSENT);
	const submission = read('src/core/submission/readiness.ts').split('function whyNotSign')[1]?.split('\n}')[0] ?? '';
	const unknown = [...submission.matchAll(/'([a-z-]+)'/g)].map(([, reason = '']) => reason);
	const always = ['agrees', 'posted', 'no-result'];
	assert.deepEqual(
		unknown.filter((reason) => !always.includes(reason) && !(reason in UNSENT)),
		[],
	);
});

test('docs/decisions.md lists every decision and every literal reason in the core', () => {
	const rows = rowsOf(written, 'What was decided');
	const documented = new Map<string, Set<string>>();
	for (const [decision, reason] of rows) {
		const [name = ''] = namesIn(decision);
		documented.set(name, (documented.get(name) ?? new Set()).union(new Set(namesIn(reason))));
	}
	const names = unionOf('DecisionName');
	assert.deepEqual([...documented.keys()].toSorted(), names.toSorted());
	const told = [...core.matchAll(/logDecision\(state, '([a-z-]+)', ([^{;]*?'[a-z-]+'[^{;]*?),\s*\{/g)].flatMap(
		([, name = '', expression = '']) => [...expression.matchAll(/'([a-z-]+)'/g)].map(([, why = '']) => [name, why]),
	);
	const passedOn = {
		release: /(?:releaseJob|releaseIncomplete)\([^;]*?, '([a-z-]+)'\);/g,
		retire: /(?:retire|dropAnnouncer)\(state, [^;]*?'([a-z-]+)'\)/g,
		push: /pushMessage\([^;]*?'([a-z-]+)'\)/g,
		replace: /signReplacement\([^;]*?'([a-z-]+)'\)/g,
		object: /raiseObjections\(state, [^;]*?'([a-z-]+)'\)/g,
	};
	for (const [name, pattern] of Object.entries(passedOn)) {
		for (const [, why = ''] of core.matchAll(pattern)) told.push([name, why]);
	}
	assert.ok(told.length > 30, `${told.length} reasons are found in the core`);
	const missing = told.filter(([name = '', why = '']) => documented.get(name)?.has(why) !== true);
	assert.deepEqual(missing, [], 'they are not in docs/decisions.md');
});
