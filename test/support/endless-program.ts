/** A fake long-running build: it spawns a child and never exits. */
import { chmod, mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

export interface EndlessProgram {
	/** A directory that contains only this program. */
	readonly bin: string;
	readonly path: string;
	/** The pids of the program and its child. Empty until it runs. */
	pids(): Promise<readonly number[]>;
}

export async function endlessProgram(root: string, name: string): Promise<EndlessProgram> {
	const bin = join(root, 'bin');
	const path = join(bin, name);
	const pidFile = join(root, 'pids');
	await mkdir(bin);
	await writeFile(path, `#!/bin/sh\nsleep 1000 &\nprintf '%s\\n' $$ $! > '${pidFile}'\nwait\n`);
	await chmod(path, 0o755);
	const pids = async (): Promise<readonly number[]> =>
		(await readFile(pidFile, 'utf8').catch(() => '')).split('\n').filter(Boolean).map(Number);
	return { bin, path, pids };
}
