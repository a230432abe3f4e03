import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TEXTS } from '../../../src/domain/monitoring/alarm-texts.ts';
import { page } from '../../support/pages.ts';
import { alarmCodes } from './source.ts';

const sections = page('alarms').split('\n## ').slice(1);

test('docs/alarms.md has exactly one heading per alarm code, in alphabetical order', () => {
	assert.deepEqual(
		sections.map((section) => section.split('\n')[0]),
		alarmCodes().toSorted(),
	);
});

test('every entry says what happened, what it can cost and what to do, and may then say when it clears', () => {
	for (const section of sections) {
		const labels = [...section.matchAll(/^\*\*([^*]+)\.\*\* \S/gm)].map(([, label]) => label);
		assert.match(labels.join('; '), /^What happened; What it can cost; What to do(; When it clears)?$/, section);
	}
});

test('every entry quotes its headline, because a chat message does not show the code', () => {
	for (const section of sections) {
		const [code] = section.split('\n');
		assert.ok(section.includes(`"${TEXTS[code].title}"`), code);
	}
});
