/** Searches the source for codes that no table lists, such as those of errors. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ALARMS } from '../../../src/domain/monitoring/alarms.ts';

const repository = join(import.meta.dirname, '../../..');

/** The matching files as one text, without doc comments. */
export const sourceOf = (pattern: string): string =>
	globSync(pattern, { cwd: repository })
		.map((file) => readFileSync(join(repository, file), 'utf8').replace(/\/\*\*[\s\S]*?\*\//g, ''))
		.join('\n');

export const alarmCodes = (): string[] => Object.keys(ALARMS);
