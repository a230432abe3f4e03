/** Writes a unit, its variables and its directories on this machine. */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { parseEnv, promisify } from 'node:util';
import { PosterError } from '../../domain/errors.ts';
import { isWithin, makeFolder, unlessMissing, writeFileAtomic } from '../../node/entry/home.ts';
import { usageError } from '../exit.ts';
import { type Account, succeedsAs } from './account.ts';
import { PROGRAM, UNIT_FOLDER } from './installed.ts';
import { environmentFile, ownFolders, type UnitPlan } from './unit.ts';

const run = promisify(execFile);

export function requireRootAndSystemd(sudoAdvice: string): void {
	if (!existsSync('/run/systemd/system')) {
		throw new PosterError('service-no-systemd', 'this machine does not run systemd', {
			advice: 'Let your supervisor run `poster-node start`. docs/service.md lists what it needs.',
		});
	}
	if (process.getuid?.() !== 0) {
		throw new PosterError('service-not-root', 'only root can install a unit', { advice: sudoAdvice });
	}
}

export function requireFreeName(name: string, installedName: string | undefined): void {
	if (installedName !== undefined && installedName !== name) {
		throw usageError(`${installedName}.service already runs this home`, 'Omit --name to update that unit.');
	}
	if (installedName === undefined && existsSync(join(UNIT_FOLDER, `${name}.service`))) {
		throw usageError(
			`${name}.service exists and does not name this home`,
			`Use \`service --install --name ${name}-2\`, or remove that unit.`,
		);
	}
}

export async function requireRunnable(user: Account): Promise<void> {
	if (await succeedsAs(user, ['test', '-x', PROGRAM])) return;
	throw new PosterError('service-program', `${user.name} cannot run ${PROGRAM}`, {
		advice: 'Install the Debian package, or the release archive in /opt, and repeat the command with that program.',
	});
}

/** Creates the missing directories that the node writes to. An existing one keeps its owner and permissions. */
export async function createFolders(plan: UnitPlan, user: Account): Promise<Record<'created' | 'readOnly', string[]>> {
	const created: string[] = [];
	const readOnly: string[] = [];
	for (const path of ownFolders(plan)) {
		const mount = plan.view?.mounted.find((folder) => isWithin(path, folder)) ?? '/';
		const asUser = (...words: readonly string[]): Promise<boolean | undefined> =>
			succeedsAs(user, [...words, `./${relative(mount, path)}`], mount);
		// Root may have no rights on a network mount, and the user may not see a directory that exists.
		if ((await asUser('test', '-e')) === false && !existsSync(path)) {
			const asRoot = ['-d', '-o', user.name, '-g', String(user.gid), path];
			if ((await asUser('mkdir', '-p')) || (await succeeds(run('install', asRoot)))) created.push(path);
		}
		if (!(await asUser('test', '-w'))) readOnly.push(path);
	}
	return { created, readOnly };
}

/** Returns notes on what it did besides writing the unit. */
export async function writeUnit(
	name: string,
	{ file, unit, environment }: Readonly<Record<'file' | 'unit' | 'environment', string>>,
): Promise<string[]> {
	const notes: string[] = [];
	if (environment !== '') {
		const path = environmentFile(name);
		await makeFolder(dirname(path), 0o755);
		await writeFileAtomic(path, environment, 0o600);
		notes.push(`${path} sets ${Object.keys(parseEnv(environment)).join(', ')}.`);
	}
	const previous = await readText(file);
	if (previous !== '' && previous !== unit) {
		await writeFileAtomic(`${file}.old`, previous, 0o600);
		notes.push(`The previous unit is now ${file}.old. Move any setting of your own into a drop-in.`);
	}
	await writeFileAtomic(file, unit, 0o644);
	await run('systemctl', ['daemon-reload']).catch((cause: Error) => {
		throw new PosterError('service-reload', `${file} is written, but systemd has not read it: ${cause.message}`, {
			advice: 'Run `sudo systemctl daemon-reload`.',
		});
	});
	return notes;
}

export async function readText(path: string): Promise<string> {
	return (await unlessMissing(readFile(path, 'utf8'), path)) ?? '';
}

function succeeds(command: Promise<unknown>): Promise<boolean> {
	return command.then(
		() => true,
		() => false,
	);
}
