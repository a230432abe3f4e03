/** An operator who does only what a notification says. */
import assert from 'node:assert/strict';
import { parseOnly } from '../../../support/parse-only.ts';
import type { World } from '../world.ts';

/** Runs `poster-node` on a node's machine. It must succeed. */
export async function command(world: World, node: string, ...words: readonly string[]): Promise<string> {
	const { code, stdout, stderr } = await world.machine(node).cli(...words);
	assert.equal(code, 0, `\`poster-node ${words.join(' ')}\` failed on ${node}: ${stderr}`);
	return stdout;
}

/** The arguments of each `poster-node` command in the text. */
function printedCommands(fix: string): string[][] {
	return [...fix.matchAll(/`poster-node ([^`]+)`/g)].map(([, words]) => words.split(' '));
}

/** Throws if a command in the text has a placeholder, or if the CLI would refuse one of ours. */
export function checkCommands(fix: string): void {
	for (const [printed] of fix.matchAll(/`[^`]+`/g)) {
		assert.ok(
			!/[ /](NAME|ID|LIST|PATH|DIR|FILE|ADDRESS|AMOUNT|PERMISSION|MINER|N)\b|…|<\w+>/.test(printed),
			`${printed} has a placeholder`,
		);
	}
	for (const words of printedCommands(fix)) parseOnly(words);
}

export class Operator {
	readonly #world: World;
	readonly #fix: string;

	constructor(world: World, fix: string) {
		this.#world = world;
		this.#fix = fix;
	}

	/** Performs a step outside poster-node, provided that the fix asks for it. */
	async told(advice: RegExp, step: (said: RegExpExecArray) => unknown): Promise<void> {
		const said = advice.exec(this.#fix);
		assert.ok(said, `the fix does not say ${advice}`);
		await step(said);
	}

	/** Runs the printed command that starts with these words, exactly as printed. */
	async runs(start: string, node: string): Promise<void> {
		const words = printedCommands(this.#fix).find((printed) => printed.join(' ').startsWith(start));
		assert.ok(words, `the fix has no command \`poster-node ${start}\``);
		await command(this.#world, node, ...words);
	}
}
