import assert from 'node:assert/strict';
import { test } from 'node:test';
import { importsOf, sources } from './sources.ts';

/** Top to bottom. A group imports only the groups after it. */
const GROUPS = ['entry', 'compose', 'setup', 'operations', 'monitoring', 'proving', 'programs', 'base'];
/** The code that restores, steps or records the core's state. */
const HOLDS_STATE = /^node\/(compose\/open-base\.ts|base\/runtime\/stored-entries\.ts|base\/recorder\/)/;
/** Exports of the core's modules that do not touch its state. */
const STATELESS = ['percentile', 'keys', 'readNumbers', 'writeNumbers'];

const rankOf = (file: string) => GROUPS.indexOf(/^node\/(\w+)\//.exec(file)?.[1] ?? '');
const inNode = (file: string) => file.startsWith('node/');
const filesIn = (pattern: RegExp) => [...sources].filter(([file]) => pattern.test(file));

/** What the code takes from the core, other than from its API and its reader. */
function internalsIn(code: string): string[] {
	return [...code.matchAll(/(?:import|export) (?:type )?(\{[^}]*\}|\* as \w+|\*) from '[./]+\/core\/([^']+)'/g)]
		.filter(([, , file]) => file !== 'api.ts' && file !== 'reader.ts')
		.flatMap(([, names = '']) => names.match(/[\w*]+/g) ?? [])
		.filter((name) => !STATELESS.includes(name));
}

test('the groups of src/node import only downwards', () => {
	for (const file of [...sources.keys()].filter(inNode)) {
		assert.ok(rankOf(file) >= 0, `${file} is in no group`);
		for (const imported of importsOf(file).filter(inNode))
			assert.ok(rankOf(imported) >= rankOf(file), `${file}: ${imported}`);
	}
});

test('features read the core only through its reader', () => {
	for (const [file, code] of filesIn(/^(?!core\/)/)) {
		if (!HOLDS_STATE.test(file)) assert.deepEqual(internalsIn(code), [], file);
	}
	assert.deepEqual(internalsIn("import type { State } from '../core/poster.ts';"), ['State']);
	assert.deepEqual(internalsIn("import { keys, inspect } from '../core/runtime/index.ts';"), ['inspect']);
});

test('monitoring and operations cannot end the node, and their timers and listeners go through the task runner', () => {
	for (const [file, code] of filesIn(/^node\/(monitoring|operations|programs)\/(?!dashboard\/page\/|.*\/adapter\/)/)) {
		assert.doesNotMatch(code, /\bfatal\b|setInterval|setTimeout|clock\.after\([^)]*\(\) =>/, file);
		assert.doesNotMatch(code, /\.subscribe\((?!\s*(node\.)?tasks\.guard\()/, file);
	}
});

test('compose registers no route, query or task', () => {
	for (const [file, code] of filesIn(/^node\/compose\//)) {
		assert.doesNotMatch(code, /\sserve\(|[rR]outes\.(get|post|delete)|queries\.handle|tasks\.(every|run)/, file);
	}
});

test('monitoring flows one way: observations, standby, alarms, verdict, notifications', () => {
	const stages = ['observations', 'standby', 'alarms', 'verdict', 'notifications'];
	const stageOf = (file: string) => stages.indexOf(/^node\/monitoring\/(\w+)\//.exec(file)?.[1] ?? '');
	const staged = filesIn(/^node\/monitoring\/\w+\//).map(([file]) => file);
	assert.deepEqual(new Set(staged.map(stageOf)), new Set(stages.keys()));
	for (const file of staged) {
		for (const imported of importsOf(file)) assert.ok(stageOf(imported) <= stageOf(file), `${file}: ${imported}`);
	}
});

test('the folders of the config import only downwards', () => {
	const jobs = ['show', 'reload', 'resolve', '.', 'load', 'schema', 'values'];
	const inConfig = (file: string) => file.startsWith('node/base/config/');
	const jobOf = (file: string) => jobs.indexOf(file.split('/').slice(3, -1)[0] ?? '.');
	const files = [...sources.keys()].filter(inConfig);
	assert.deepEqual(new Set(files.map(jobOf)), new Set(jobs.keys()));
	for (const file of files) {
		for (const imported of importsOf(file).filter(inConfig))
			assert.ok(jobOf(imported) >= jobOf(file), `${file}: ${imported}`);
	}
});
