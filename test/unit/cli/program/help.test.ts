import assert from 'node:assert/strict';
import { test } from 'node:test';
import { program } from '../../../../src/cli/program.ts';

test('--help lists each task once, with the subcommands that an operator must find', () => {
	const root = program();
	const [, , , ...blocks] = root.helpInformation().trim().split('\n\n');
	const groups = new Map<string, string[]>(
		blocks.map((block) => [
			block.split('\n')[0],
			[...block.matchAll(/^ {2}([a-z-]+(?: [a-z-]+)*)/gm)].map(([, name]) => name),
		]),
	);
	assert.deepEqual(
		[...groups.values()].flat().toSorted(),
		[
			...root.commands.map((command) => command.name()),
			...['help', 'roster invite', 'roster miner import', 'sectors repair', 'sectors give-up'],
		].toSorted(),
	);
	assert.deepEqual(
		[...groups].map(([heading, [first]]) => `${heading} ${first}`),
		[
			'Set up: evaluate',
			'Watch the mesh: status',
			'Check and recover sectors: deadlines',
			'Plan and make changes: plan',
			'Troubleshoot: doctor',
			'Try it without a miner: demo',
			'Run by Damocles: ext-prover',
			'Other: help',
		],
	);
});
