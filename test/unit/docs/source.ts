/** Reads string union types from the source, because they do not exist at run time. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ALARMS } from '../../../src/domain/alarms.ts';

const repository = join(import.meta.dirname, '../../..');

/** The matching files as one text, without doc comments. */
export const sourceOf = (pattern: string): string =>
	globSync(pattern, { cwd: repository })
		.map((file) => readFileSync(join(repository, file), 'utf8').replace(/\/\*\*[\s\S]*?\*\//g, ''))
		.join('\n');

export const literalsIn = (code: string): string[] => [...code.matchAll(/'([a-z-]+)'/g)].map(([, name = '']) => name);

const source = sourceOf('src/{core,node}/**/*.ts');

export function unionOf(type: string): string[] {
	const members = literalsIn(new RegExp(`\\btype ${type} =([^;]+);`).exec(source)?.[1] ?? '');
	assert.ok(members.length > 0, `the source has no union type ${type}`);
	return members;
}

export const alarmCodes = (): string[] => Object.keys(ALARMS);
