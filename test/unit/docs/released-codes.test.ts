/** The promised codes still exist. Scripts and alert rules match on them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EXIT, exitCodeOf } from '../../../src/cli/process/exit.ts';
import { PosterError } from '../../../src/domain/errors.ts';
import { DOUBTS } from '../../../src/node/monitoring/verdict/path/evidence.ts';
import { assertKept, PROMISED } from '../../support/release.ts';
import { alarmCodes, sourceOf } from './source.ts';

const codes = PROMISED.read('codes');
const source = sourceOf('src/**/*.ts') + sourceOf('native/*/src/**/*.rs');
/** The node composes some names from the worker's code or from another key. */
const stemOf = (name: string): string => name.replace(/^repair-|Concerned$/, '');
/** serde writes the fields of Rust in camel case, and its variants in kebab case. */
const spelling = (name: string): string => stemOf(name).replace(/[-_]/g, '').toLowerCase();
const wordsIn = (code: string): string[] => [...new Set(code.match(/\w+(-\w+)*/g))];

test('the promised alarms, verdict causes and Prometheus rules exist', () => {
	assertKept('alarms', codes.alarms, alarmCodes());
	assertKept('verdict causes', codes.verdictCauses, DOUBTS);
	assertKept('rules', codes.prometheusAlerts, wordsIn(sourceOf('bootstrap/**/*.{yml,yaml}')));
});

test('the promised errors exist and keep their exit codes', () => {
	const errors = Object.keys(codes.errors);
	assertKept('errors', errors.map(spelling), wordsIn(source).map(spelling));
	assert.partialDeepStrictEqual(EXIT, codes.exit);
	assert.deepEqual(
		Object.fromEntries(errors.map((code) => [code, exitCodeOf(new PosterError(code, ''))])),
		codes.errors,
	);
});

test('the source still has the promised names that a short run does not show', () => {
	const keys = Object.values<string[]>(PROMISED.read('json-keys')).flatMap((paths) => wordsIn(paths.join(' ')));
	const names = [...keys, ...codes.rareKeys, ...codes.values, ...codes.workerCodes];
	assertKept('names', names.map(spelling), wordsIn(source).map(spelling));
});
