/** The recorded interfaces of the releases. Later versions may add to them and may not remove from them. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The entries of these maps depend on what happened during a run. */
const OPEN_MAPS = /(^|\.)(counters|ignored|facts)\./;

class Release {
	readonly name: string;
	readonly dir: string;

	constructor(version: string) {
		this.name = `release ${version}`;
		this.dir = join(import.meta.dirname, `../vectors/release-${version}`);
	}

	has(file: string): boolean {
		return existsSync(join(this.dir, `${file}.json`));
	}

	read(file: string) {
		return JSON.parse(readFileSync(join(this.dir, `${file}.json`), 'utf8'));
	}

	assertKept(what: string, before: readonly string[], now: readonly string[]): void {
		assert.ok(before.length > 0, `${what}: nothing was recorded`);
		const lost = before.filter((name) => !now.includes(name));
		assert.deepEqual(lost, [], `${what}: ${this.name} had ${lost.join(', ')}`);
	}
}

export type { Release };

export const RELEASE_0_2 = new Release('0.2');
export const RELEASE_0_7 = new Release('0.7');
export const RELEASE_0_8 = new Release('0.8');
export const RELEASE_0_9 = new Release('0.9');
export const RELEASE_0_10 = new Release('0.10');
export const RELEASE_0_11 = new Release('0.11');
export const RELEASE_0_12 = new Release('0.12');
/** These two recorded only what they added. */
export const RELEASE_0_13 = new Release('0.13');
export const RELEASE_0_14 = new Release('0.14');
export const RELEASES = [
	new Release('0.1'),
	RELEASE_0_2,
	new Release('0.5'),
	new Release('0.6'),
	RELEASE_0_7,
	RELEASE_0_8,
	RELEASE_0_9,
	RELEASE_0_10,
	RELEASE_0_11,
	RELEASE_0_12,
	RELEASE_0_13,
	RELEASE_0_14,
];

/** Every key that the command printed in a release must appear in at least one of the outputs. */
export function assertReleasedJson(command: string, ...outputs: readonly unknown[]): void {
	const releases = RELEASES.filter((release) => command in release.read('json-keys'));
	assert.ok(releases.length > 0, `no release recorded the output of ${command}`);
	for (const release of releases) {
		const before: string[] = release.read('json-keys')[command];
		release.assertKept(
			command,
			before.filter((path) => !OPEN_MAPS.test(path)),
			outputs.flatMap((output) => keyPaths(output)),
		);
	}
}

function keyPaths(value: unknown, prefix = ''): string[] {
	if (Array.isArray(value)) return [`${prefix}[]`, ...value.flatMap((item) => keyPaths(item, `${prefix}[]`))];
	if (typeof value !== 'object' || value === null) return [];
	return Object.entries(value).flatMap(([key, item]) => {
		const path = prefix === '' ? key : `${prefix}.${key}`;
		return [path, ...keyPaths(item, path)];
	});
}
