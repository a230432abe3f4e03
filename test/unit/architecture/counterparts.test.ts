/** Some changes need a second edit elsewhere, which the type checker does not ask for. These tests find a missing one. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ALARMS } from '../../../src/domain/monitoring/alarms.ts';
import { PATH_KEYS, RELOADABLE } from '../../../src/node/base/config/reload/reloadable.ts';
import { sourceOf } from '../docs/source.ts';

const node = sourceOf('src/node/**/*.ts');
const core = sourceOf('src/core/**/*.ts');
const captured = (source: string, pattern: RegExp) => new Set([...source.matchAll(pattern)].map(([, text]) => text));

test('a feature applies each option that the manual calls reloadable', () => {
	const calls = captured(
		node,
		/(?:settings\.follow\(|(?:followTokens|liveTargets)\(\s*settings,)\s*(\[[^\]]*\]|[^,]+)/g,
	);
	const followed = new Set([
		...captured([...calls].join(), /'([\w.]+)'/g),
		...(calls.has('PATH_KEYS') ? PATH_KEYS : []),
		...captured(sourceOf('src/node/base/config/reload/live-targets.ts'), /const key = '([\w.]+)'/g),
	]);
	assert.deepEqual(followed, new Set(Object.keys(RELOADABLE)));
});

// `alarms.replace` needs no check, because it clears the subjects that it is no longer given.
test('each alarm that a feature raises is cleared somewhere', () => {
	const raised = captured(node, /alarms\.raise\(\s*'([\w-]+)'/g);
	const cleared = captured(node, /alarms\.clear\(\s*'([\w-]+)'/g);
	assert.ok(raised.size > 0);
	assert.deepEqual(raised.difference(cleared), new Set());
});

test('each alarm that the core raises is cleared somewhere, or expires', () => {
	const raised = captured(core, /raise\w*Alarm\(\s*state,\s*'([\w-]+)'/g);
	const cleared = captured(core, /clearAlarm\(\s*state,\s*'([\w-]+)'/g);
	const expires = (code: string) => ['quiet', 'close', 'event'].includes(ALARMS[code].ends);
	const lasting = [...raised.difference(cleared)].filter((code) => !expires(code));
	// The fix for each of these two includes a restart of the node.
	assert.deepEqual(new Set(lasting), new Set(['entries-set-aside', 'key-cloned']));
});
