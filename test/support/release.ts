/** The recorded homes of the releases, and the interfaces that the manual of 0.17 promises. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

export class Release {
	readonly name: string;
	readonly dir: string;

	constructor(version: string) {
		this.name = `release ${version}`;
		this.dir = join(import.meta.dirname, `../vectors/release-${version}`);
	}

	read(file: string) {
		return JSON.parse(readFileSync(join(this.dir, `${file}.json`), 'utf8'));
	}
}

export const RELEASE_0_2 = new Release('0.2');
export const RELEASE_0_7 = new Release('0.7');
export const RELEASE_0_8 = new Release('0.8');
export const RELEASE_0_9 = new Release('0.9');
export const RELEASE_0_10 = new Release('0.10');
export const RELEASE_0_11 = new Release('0.11');
export const RELEASE_0_12 = new Release('0.12');
export const RELEASE_0_13 = new Release('0.13');
export const RELEASE_0_14 = new Release('0.14');
export const RELEASE_0_16 = new Release('0.16');
export const RELEASE_0_17 = new Release('0.17');
/** The releases with a recorded home. The others stored no new format. */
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
	RELEASE_0_16,
	RELEASE_0_17,
];

/** Later versions may add to its interfaces, and may not remove from them. */
export const PROMISED = RELEASE_0_17;

export function assertKept(what: string, promised: readonly string[], now: readonly string[]): void {
	assert.ok(promised.length > 0, `${what}: nothing was recorded`);
	const lost = promised.filter((name) => !now.includes(name));
	assert.deepEqual(lost, [], `${what}: ${PROMISED.name} had ${lost.join(', ')}`);
}

/** Every promised key of the command or route must appear in at least one of the outputs. */
export function assertReleasedJson(name: string, ...outputs: readonly unknown[]): void {
	const paths = outputs.flatMap((output) => keyPaths(output));
	assertKept(name, PROMISED.read('json-keys')[name], paths);
}

function keyPaths(value: unknown, prefix = ''): string[] {
	if (Array.isArray(value)) return [`${prefix}[]`, ...value.flatMap((item) => keyPaths(item, `${prefix}[]`))];
	if (typeof value !== 'object' || value === null) return [];
	return Object.entries(value).flatMap(([key, item]) => {
		const path = prefix === '' ? key : `${prefix}.${key}`;
		return [path, ...keyPaths(item, path)];
	});
}
