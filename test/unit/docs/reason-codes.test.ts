/** The reasons of decisions have no type. The stories check that the page has each one that they meet. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DECISION_NAMES } from '../../../src/core/api/decisions.ts';
import { UNSENT_REASONS, WAIT_REASONS } from '../../../src/domain/wait-reasons.ts';
import { namesIn, page, rowsOf } from '../../support/pages.ts';

/** Maps each code in the first column of a table to the second column. */
function documented(heading: string): Record<string, string> {
	const rows = rowsOf(page('development/decisions'), heading).filter(([, text]) => text);
	return Object.fromEntries(rows.flatMap(([codes, text]) => namesIn(codes).map((code) => [code, text])));
}

test('docs/development/decisions.md lists every reason not to claim or send, as the CLI prints it', () => {
	assert.deepEqual(documented('On this node'), WAIT_REASONS);
	assert.deepEqual(documented('Why no message'), UNSENT_REASONS);
});

test('docs/development/decisions.md lists every decision', () => {
	assert.deepEqual(Object.keys(documented('What was decided')).sort(), DECISION_NAMES.toSorted());
});
