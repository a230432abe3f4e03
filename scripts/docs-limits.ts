/** Generates docs/development/limits.md from the limits and their doc comments. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { limits } from '../src/domain/limits.ts';

const repository = join(import.meta.dirname, '..');
const HEAD = `# Limits

These are the fixed limits that you can meet. An epoch lasts 30 s on mainnet. For the settings that you can change, see [Configuration](../config.md).
\`npm run docs\` generates this page from \`src/domain/limits/operator.ts\`. The code explains its internal limits.
`;

interface Group {
	readonly names: string[];
	readonly reason: string;
}

/** Throws if a limit has no doc comment. */
export function limitsPage(): string {
	const text = readFileSync(join(repository, 'src/domain/limits/operator.ts'), 'utf8');
	const [, ...blocks] = text.split(/^\t\/\/ /m);
	return [HEAD, ...blocks.map(section)].join('\n');
}

/** The first line of a block is its heading. */
function section(block: string): string {
	const [heading] = block.split('.\n');
	return `## ${heading}\n\n${groupsOf(block).map(listItem).join('')}`;
}

/** A doc comment applies to every limit up to the next comment. */
function groupsOf(block: string): Group[] {
	const groups: Group[] = [];
	let parent = '';
	for (const [, comment, opened, name, closed] of block.matchAll(
		/\/\*\*([\s\S]*?)\*\/|^\t(\w+): \{$|^\t+(?:(\w+|'[\w-]+'):) |^\t(\}),$/gm,
	)) {
		if (comment !== undefined) groups.push({ names: [], reason: comment.replace(/\s*\n\s*\* ?/g, ' ').trim() });
		if (closed !== undefined) parent = '';
		const path = opened ?? (name && `${parent}${name.replaceAll("'", '')}`);
		if (opened !== undefined) parent = `${opened}.`;
		if (path === undefined) continue;
		const group = groups.at(-1);
		if (group === undefined) throw new Error(`${path} has no doc comment`);
		group.names.push(path);
	}
	return groups;
}

function listItem({ names, reason }: Group): string {
	const settings = names.map((name) => {
		const value = display(name, valueAt(name));
		return value === '' ? `**${name}**` : `**${name}** (${value})`;
	});
	return `- ${settings.join(', ')}: ${reason}\n`;
}

function valueAt(path: string): unknown {
	return path.split('.').reduce<unknown>((value, name) => (value as Record<string, unknown>)[name], limits);
}

function display(name: string, value: unknown): string {
	if (typeof value === 'number') return quantity(name, value);
	if (typeof value !== 'object' || value === null || !('perSecond' in value && 'burst' in value)) return '';
	const { perSecond, burst } = value as { readonly perSecond: number; readonly burst: number };
	return `${quantity(name, perSecond)} per second, burst ${quantity(name, burst)}`;
}

function quantity(name: string, value: number): string {
	const inUnits = (units: readonly (readonly [size: number, unit: string])[]): string | undefined => {
		const unit = units.find(([size]) => value >= size && value % size === 0);
		return unit && `${(value / unit[0]).toLocaleString('en-US')} ${unit[1]}`;
	};
	const found = /bytes$/i.test(name)
		? inUnits([
				[1 << 30, 'GiB'],
				[1 << 20, 'MiB'],
				[1 << 10, 'KiB'],
				[1, 'B'],
			])
		: /Ms$/.test(name)
			? inUnits([
					[86_400_000, 'd'],
					[3_600_000, 'h'],
					[60_000, 'min'],
					[1_000, 's'],
					[1, 'ms'],
				])
			: undefined;
	return found ?? value.toLocaleString('en-US');
}

if (import.meta.main) writeFileSync(join(repository, 'docs/development/limits.md'), limitsPage());
