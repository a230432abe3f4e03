/** The recorded interface of release 0.1. Later versions may add to it and may not remove from it. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

export const RELEASE_DIR = join(import.meta.dirname, '../vectors/release-0.1');

/** The entries of these maps depend on what happened during a run. */
const OPEN_MAPS = /(^|\.)(counters|ignored|facts)\./;

export function released(name: string) {
	return JSON.parse(readFileSync(join(RELEASE_DIR, `${name}.json`), 'utf8'));
}

export function assertKept(what: string, before: readonly string[], now: readonly string[]): void {
	assert.ok(before.length > 0, `${what}: nothing was recorded`);
	const lost = before.filter((name) => !now.includes(name));
	assert.deepEqual(lost, [], `${what}: release 0.1 had ${lost.join(', ')}`);
}

/** Every key that the command printed in release 0.1 must appear in at least one of the outputs. */
export function assertReleasedJson(command: string, ...outputs: readonly unknown[]): void {
	const before: string[] = released('json-keys')[command];
	assertKept(
		command,
		before.filter((path) => !OPEN_MAPS.test(path)),
		outputs.flatMap((output) => keyPaths(output)),
	);
}

function keyPaths(value: unknown, prefix = ''): string[] {
	if (Array.isArray(value)) return value.flatMap((item) => keyPaths(item, `${prefix}[]`));
	if (typeof value !== 'object' || value === null) return [];
	return Object.entries(value).flatMap(([key, item]) => {
		const path = prefix === '' ? key : `${prefix}.${key}`;
		return [path, ...keyPaths(item, path)];
	});
}
