/** The source of earlier releases, from git history. It runs with the current node_modules. */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';

const ROOT = resolve(import.meta.dirname, '../..');

/** The mixed mesh and the playbook's upgrade use this release. */
const COMMITS = { '0.17': '002d74531' };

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
	/** Returns the release's script that builds its archive. */
	extractReleaseScript(folder: string): string {
		this.extract(folder);
		unpack(commit, folder, '.', ':!test');
		return join(folder, 'scripts/release.ts');
	},
});

function unpack(commit: string, folder: string, ...paths: readonly string[]): void {
	mkdirSync(folder, { recursive: true });
	execFileSync('git', ['archive', '-o', join(folder, 'source.tar'), commit, ...paths], { cwd: ROOT });
	execFileSync('tar', ['xf', 'source.tar'], { cwd: folder });
}
