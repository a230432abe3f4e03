/** Reads tables from the manual, so that tests can compare them with the code. */
import { readFileSync } from 'node:fs';

export const page = (name: string): string => readFileSync(new URL(`../../docs/${name}.md`, import.meta.url), 'utf8');

/** Cells of the table below a heading. */
export function rowsOf(text: string, heading: string): readonly (readonly string[])[] {
	const [, section = ''] = text.split(`## ${heading}\n`);
	const lines = (section.split('\n## ')[0] ?? '').split('\n').filter((line) => line.startsWith('|'));
	return lines.slice(2).map((line) =>
		line
			.slice(1, -1)
			.split('|')
			.map((cell) => cell.trim()),
	);
}

/** The code spans in a cell. */
export const namesIn = (cell = ''): readonly string[] => [...cell.matchAll(/`([^`]+)`/g)].map(([, name = '']) => name);
