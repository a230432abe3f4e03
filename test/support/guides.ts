/** Finds the commands and config snippets in the manual, and applies a snippet as an operator would. */
import assert from 'node:assert/strict';
import { page } from './pages.ts';

/** What a newcomer reads, in order. */
export const PATH = ['getting-started', 'evaluate', 'watch', 'stand-by', 'attach', 'take-over', 'operations'].map(
	(name) => `guides/${name}`,
);

/** The later guides, and the reference pages that have steps too. getting-started.test.ts runs the first guide. */
export const GUIDES = [
	...PATH.slice(1),
	'adapters',
	'proving',
	'readiness',
	'monitoring',
	'lost-sectors',
	'troubleshooting',
	'setup',
	'guides/full-mesh',
];

/** Commands that cannot run against a devnet mesh, by what they need. Every other command must run there. */
const NEEDS = {
	Lotus: /^(lotus|lotus-miner|export \$\(lotus-miner) |^poster-node init --name chain-1 --sender /,
	'the system to attach to': /^(.*curio\.env.* curio|poster-node init --attach) /,
	'systemd or root': /^sudo /,
	'a GPU': /^poster-node .*--gpus all/,
	'the full mesh, which getting-started.test.ts builds':
		/^poster-node (init --roles chain |.* chain-2 |plan .* gpu-1$)/,
	'lost or damaged sectors': /^poster-node sectors (give-up|repair)/,
	'the published parameters': /^poster-node (params (fetch -|verify)|bench prove --size 32GiB)/,
	"a release build, which the gate's stage package makes": /^npm ci && npm run release -- --gpu cuda$/,
};

export const needOf = (command: string) => Object.entries(NEEDS).find(([, pattern]) => pattern.test(command))?.[0];

/** The contents of the fenced blocks in one language, without their indentation. */
export function blocksOf(text: string, language: string): string[] {
	return [...text.matchAll(new RegExp(`^( *)\`\`\`${language}\n(.*?)^ *\`\`\``, 'gms'))].map(([, indent, block]) =>
		block.replaceAll(new RegExp(`^${indent}`, 'gm'), ''),
	);
}

/** The lines of the shell blocks, without their comments. */
export function shellLinesOf(text: string): string[] {
	const lines = blocksOf(text, 'sh').flatMap((block) => block.split('\n'));
	return lines.map((line) => line.replace(/(^|\s+)#.*/, '')).filter(Boolean);
}

/** With a personal home, only the commands that install a service need root. */
export function withoutSudo(lines: string): string {
	return lines.replaceAll(/^sudo (?=poster-node (?!service|start --service))/gm, '');
}

/** The shell lines for a personal home, then the `poster-node` commands in the prose. */
export function commandsOf(text: string): string[] {
	const inline = [...text.matchAll(/`((?:sudo )?poster-node [^`\n]+)`/g)].map(([, command]) => command);
	return [...shellLinesOf(text), ...inline].map(withoutSudo);
}

export const guideCommands = (): string[] => {
	const byHand = page('miners').split('### A sender by hand')[1].split('\n## ')[0];
	return [...new Set([...GUIDES.map(page), byHand].flatMap(commandsOf))];
};

const EDIT = '# edit this section if init wrote it';

/** Appends each section of the snippet. Only a section that says so is merged into an existing one. */
export function applySnippet(config: string, snippet: string): string {
	let result = config;
	for (const section of snippet.split(/^(?=\[)/m)) {
		const [header, ...lines] = section.trimEnd().split('\n');
		const name = /^\[+[\w.]+\]+/.exec(header)?.[0];
		assert.ok(name, `a top-level key cannot be appended: ${header}`);
		const existing = result.split(/^(?=\[)/m).find((part) => part.startsWith(`${name}\n`));
		if (existing === undefined || !header.endsWith(EDIT)) {
			result += `\n${section}`;
			continue;
		}
		const keyOf = (line: string) => /^\w+(?= =)/.exec(line)?.[0];
		const kept = existing.split('\n').filter((line) => !keyOf(line) || !lines.map(keyOf).includes(keyOf(line)));
		result = result.replace(existing, () => kept.toSpliced(1, 0, ...lines).join('\n'));
	}
	return result;
}

/** The guide's first `poster-node` command that starts with these words. */
export function fromGuide(guide: string, words: string): string {
	const command = commandsOf(page(`guides/${guide}`)).find((line) => line.startsWith(`poster-node ${words}`));
	assert.ok(command, `${guide}.md has no \`${words}\``);
	return command;
}

export function snippetOf(guide: string, section: string): string {
	const snippet = blocksOf(page(`guides/${guide}`), 'toml').find((block) => block.startsWith(section));
	assert.ok(snippet, `${guide}.md has no ${section}`);
	return snippet;
}
