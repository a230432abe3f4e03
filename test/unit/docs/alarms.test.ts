import assert from 'node:assert/strict';
import { test } from 'node:test';
import { page } from '../../support/pages.ts';
import { alarmCodes } from './source.ts';

const sections = page('alarms').split('\n## ').slice(1);

test('docs/alarms.md has exactly one heading per alarm code, in alphabetical order', () => {
	assert.deepEqual(
		sections.map((section) => section.split('\n')[0]),
		alarmCodes().toSorted(),
	);
});

test('every alarm has a meaning, a check and a fix', () => {
	for (const section of sections)
		assert.match(section, /\n\*\*Meaning\.\*\* \S.+\n\*\*Check\.\*\* \S.+\n\*\*Fix\.\*\* \S/s);
});
