/** The source of earlier releases, from git history. It runs with the current node_modules. */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';

const ROOT = resolve(import.meta.dirname, '../..');

const COMMITS = {
	'0.1': '713b965',
	'0.2': 'ed569994',
	'0.4': 'fff7df35',
	'0.5': 'f98e52d9',
	'0.6': '694c9e8d',
	'0.7': 'b9a77c9f',
	'0.8': '4c7d66c1',
	'0.9': '20cf2d68',
	'0.10': '70d5ed3d',
	'0.11': 'ba7a3a09',
	'0.12': '733c89f7',
	'0.13': '30b50742',
	'0.14': '1679493e',
};

export const releasedSource = (version: keyof typeof COMMITS, commit = COMMITS[version]) => ({
	version,
	skip:
		spawnSync('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: ROOT }).status !== 0 &&
		`needs release ${version} (commit ${commit}) in the git history: use a full clone`,
	/** Returns the release's `src` directory. */
	extract(folder: string): string {
		unpack(commit, folder, 'src', 'package.json');
		symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'));
		return join(folder, 'src');
	},
	/** Returns the release's `test/sim` directory, beside its source. */
	extractSimulator(folder: string): string {
		this.extract(folder);
		unpack(commit, folder, 'test/sim', 'test/support');
		return join(folder, 'test/sim');
	},
	/** Returns the release's script that builds its archive. */
	extractReleaseScript(folder: string): string {
		this.extract(folder);
		unpack(commit, folder, '.', ':!test');
		return join(folder, 'scripts/release.ts');
	},
	/** Returns the release's cargo workspace. */
	extractNative(folder: string): string {
		unpack(commit, folder, 'native');
		return join(folder, 'native');
	},
});

/** The releases whose wire formats differ from the current ones. */
export const RELEASED_SOURCES = [releasedSource('0.1'), releasedSource('0.2')];

function unpack(commit: string, folder: string, ...paths: readonly string[]): void {
	mkdirSync(folder, { recursive: true });
	execFileSync('git', ['archive', '-o', join(folder, 'source.tar'), commit, ...paths], { cwd: ROOT });
	execFileSync('tar', ['xf', 'source.tar'], { cwd: folder });
}
