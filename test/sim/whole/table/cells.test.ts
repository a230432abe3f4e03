import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { type Cell, cellOf, circumstancesOf } from './cell.ts';
import { allCells, isTelling, LIMIT_CELLS } from './cells.ts';
import { LOSSES } from './losses.ts';
import { OPEN_FAULTS } from './open-faults.ts';

const names = allCells();

/** A variant belongs to its failure, so it pairs only with that. */
function pairsOf(cell: Cell): string[] {
	const { variant: _, ...circumstances } = circumstancesOf(cell);
	const words = ['step', 'failure', ...Object.keys(circumstances)].map((key) => `${key}=${cell[key]}`);
	const pairs = words.flatMap((word, at) => words.slice(at + 1).map((other) => `${word} ${other}`));
	return [...pairs, `${cell.failure} ${cell.variant}`];
}

/** The cells that differ from this one in one circumstance. */
function neighboursOf(cell: Cell): Cell[] {
	const changes = Object.entries(circumstancesOf(cell));
	return changes.flatMap(([key, values]) => values.map((value) => ({ ...cell, [key]: value })));
}

test('the table has each pair of values that can occur together', () => {
	const cells = names.filter((name) => !LIMIT_CELLS.includes(name)).map(cellOf);
	const possible = new Set(cells.flatMap(neighboursOf).filter(isTelling).flatMap(pairsOf));
	assert.deepEqual(possible.difference(new Set(cells.flatMap(pairsOf))), new Set());
});

test('the two lists name only cells of the table, and each cell once', () => {
	for (const list of [LOSSES, OPEN_FAULTS]) {
		const listed = Object.values(list).flatMap(Object.keys);
		assert.deepEqual(new Set(listed).difference(new Set(names)), new Set());
		assert.equal(new Set(listed).size, listed.length);
	}
});

test("the manual's table of losses has exactly the reasons of the cells that must lose", () => {
	const manual = readFileSync(new URL('../../../../docs/adapters.md', import.meta.url), 'utf8');
	const [section] = /^## What one failure can cost$.*?^## /ms.exec(manual);
	const [, , ...rows] = section.split('\n').filter((line) => line.startsWith('|'));
	assert.deepEqual(
		rows.map((row) => row.split('|')[1].trim()),
		Object.keys(LOSSES),
	);
	for (const [reason, cells] of Object.entries(LOSSES)) assert.notDeepEqual(cells, {}, reason);
});
