/** Checks every error constructed in src for advice. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

const SOURCES = join(import.meta.dirname, '../../../src');

/**
 * Internal codes. An operator sees them only as a reason in a log line or counter, or wrapped in an error with advice.
 */
const INTERNAL: readonly RegExp[] = [
	// Rejected input. The caller reports where it came from.
	/^bad-/,
	// Peer and connection failures. `status` shows the peer's health.
	/^(stream|mesh|gather|sync)-/,
	/^(vanilla-forged|check-.*|manifest-missing|no-storage|params-source-.*)$/,
	// Cancellations, and a slot's answers to the node's loop.
	/^(native-stopped|node-stopped|prover-.*|spool-missing|demo-interrupted|demo-prove)$/,
	// The recorder pauses and logs the reason.
	/^recorder-/,
	// The full node's error is the message.
	/^(chain-rpc|chain-no-websocket)$/,
];

/** Errors that are always wrapped, or that occur only while a command is exiting. */
const WRAPPED: readonly string[] = [
	'io/identity/ed25519.ts key-bad',
	'io/chain/lotus-chain.ts chain-unreachable',
	'node/proving/gather/spool-folder.ts spool-io',
	'cli/demo/cluster-node.ts demo-cluster',
	'cli/demo/cluster.ts demo-cluster',
	'cli/demo/processes.ts demo-process',
];

interface Made {
	readonly code: string;
	readonly body: string;
}

test('every error that an operator may see has advice', () => {
	const mute: string[] = [];
	let seen = 0;
	for (const file of globSync('**/*.ts', { cwd: SOURCES })) {
		for (const { code, body } of errorsOf(readFileSync(join(SOURCES, file), 'utf8'))) {
			seen++;
			const place = `${file} ${code}`;
			if (/\badvice\b/.test(body) || INTERNAL.some((known) => known.test(code)) || WRAPPED.includes(place)) continue;
			mute.push(place);
		}
	}
	assert.ok(seen > 100, `only ${seen} errors were found`);
	assert.deepEqual(mute, [], 'these lack `advice`');
});

/** A code that is not a literal belongs to a helper, which also takes the advice. */
function* errorsOf(source: string): Generator<Made> {
	for (const match of source.matchAll(/new PosterError\(\s*'([^']+)'/g)) {
		yield { code: match[1] as string, body: arguments_(source, match.index + 'new PosterError'.length) };
	}
}

/** The text between a parenthesis and its match. */
function arguments_(source: string, open: number): string {
	let depth = 0;
	for (let at = open; at < source.length; at++) {
		if (source[at] === '(') depth++;
		if (source[at] === ')') depth--;
		if (depth === 0) return source.slice(open, at);
	}
	throw new Error('unbalanced parentheses');
}
