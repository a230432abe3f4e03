import assert from 'node:assert/strict';
import { test } from 'node:test';
import { UNSENT, WHY } from '../../../src/cli/render/claims.ts';
import { namesIn, page, rowsOf } from '../../support/pages.ts';
import { literalsIn, sourceOf, unionOf } from './source.ts';

const written = page('development/decisions');
const core = sourceOf('src/core/**/*.ts');

test('docs/development/decisions.md lists every reason not to claim, as the CLI prints it', () => {
	const rows = rowsOf(written, 'On this node').map(([why, words]) => [namesIn(why)[0], words]);
	const reasons = unionOf('WaitReason');
	assert.ok(reasons.length > 20);
	assert.deepEqual(Object.fromEntries(rows), Object.fromEntries(reasons.map((why) => [why, WHY[why]])));
});

test('docs/development/decisions.md lists every reason not to send, as the CLI prints it', () => {
	const rows = rowsOf(written, 'Why no message').flatMap(([codes, words = '']) =>
		words === '' ? [] : namesIn(codes).map((reason) => [reason, words]),
	);
	assert.deepEqual(Object.fromEntries(rows), UNSENT);
	// `whyNotSign` and its parts, which stand between it and `turnsStartEpoch`.
	const reasons = literalsIn(/function whyNotSign.*?function turnsStartEpoch/s.exec(core)?.[0] ?? '');
	assert.ok(reasons.length > 10, 'whyNotSign was not found');
	const always = ['agrees', 'posted', 'no-result'];
	assert.deepEqual(
		reasons.filter((reason) => !always.includes(reason) && !(reason in UNSENT)),
		[],
	);
});

test('docs/development/decisions.md lists every decision and every literal reason in the core', () => {
	const rows = rowsOf(written, 'What was decided');
	const documented = new Map<string, Set<string>>();
	for (const [decision, reason] of rows) {
		const [name = ''] = namesIn(decision);
		documented.set(name, (documented.get(name) ?? new Set()).union(new Set(namesIn(reason))));
	}
	const names = unionOf('DecisionName');
	assert.deepEqual([...documented.keys()].toSorted(), names.toSorted());
	const logged = [...core.matchAll(/logDecision\(state, '([a-z-]+)', ([^{;]*?'[a-z-]+'[^{;]*?),\s*\{/g)].flatMap(
		([, name = '', expression = '']) => literalsIn(expression).map((why) => [name, why]),
	);
	const passedOn = {
		release: /(?:releaseJob|releaseIncomplete)\([^;]*?, '([a-z-]+)'\);/g,
		retire: /(?:retire|dropAnnouncer)\(state, [^;]*?'([a-z-]+)'\)/g,
		push: /pushMessage\([^;]*?'([a-z-]+)'\)/g,
		replace: /signReplacement\([^;]*?'([a-z-]+)'\)/g,
		object: /raiseObjections\(state, [^;]*?'([a-z-]+)'\)/g,
	};
	for (const [name, pattern] of Object.entries(passedOn)) {
		const calls = [...core.matchAll(pattern)];
		assert.ok(calls.length > 0, `no call passes a reason for ${name}`);
		for (const [, why = ''] of calls) logged.push([name, why]);
	}
	assert.ok(logged.length > 30, `${logged.length} reasons are found in the core`);
	const missing = logged.filter(([name = '', why = '']) => documented.get(name)?.has(why) !== true);
	assert.deepEqual(missing, [], 'missing from docs/development/decisions.md');
});
