/**
 * The core version is the SHA-256 of the sources in text, domain, codec and core. Equal versions make equal decisions
 * from the same events. Each recording names its version.
 */
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

const SOURCES = resolve(import.meta.dirname, '../../..');
const FOLDERS = ['text', 'domain', 'codec', 'core'];
/** The build writes this file, because the compiled program has no sources. */
export const CORE_VERSION_FILE = 'core-version.txt';

let version: string | undefined;

/** 64 hex digits. */
export function coreVersion(): string {
	version ??= import.meta.filename.endsWith('.ts')
		? sourceVersion(SOURCES)
		: readFileSync(join(SOURCES, CORE_VERSION_FILE), 'utf8').trim();
	return version;
}

/** Sorts paths and normalizes line endings, so that the hash is the same on every platform. */
export function sourceVersion(sources: string): string {
	const hash = createHash('sha256');
	for (const path of FOLDERS.flatMap((folder) => sourcesIn(sources, folder)).sort()) {
		const text = readFileSync(join(sources, path), 'utf8').replaceAll('\r\n', '\n');
		hash.update(`${path}\0${Buffer.byteLength(text)}\0${text}`);
	}
	return hash.digest('hex');
}

function sourcesIn(sources: string, folder: string): string[] {
	const names = readdirSync(join(sources, folder), { recursive: true, encoding: 'utf8' });
	return names.filter((name) => name.endsWith('.ts')).map((name) => `${folder}/${name}`);
}
