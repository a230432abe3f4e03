/** Writes a unit, its variables and its directories on this machine. */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { parseEnv, promisify } from 'node:util';
import { PosterError } from '../../domain/errors.ts';
import { isWithin, makeFolder, unlessMissing, writeFileAtomic } from '../../node/entry/home.ts';
import { usageError } from '../process/exit.ts';
import { type Account, succeedsAs } from './account.ts';
import { INSTALLATION, PROGRAM, UNIT_FOLDER } from './installed.ts';
import { environmentFile, ownFolders, type UnitPlan } from './unit.ts';

const NEEDRESTART = '/etc/needrestart/conf.d/poster-node.conf';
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
	for (const program of [PROGRAM, process.execPath]) {
		if (await succeedsAs(user, ['test', '-x', program])) continue;
		throw new PosterError('service-program', `${user.name} cannot run ${program}`, {
			advice: 'Install the Debian package, or the release archive in /opt, and repeat the command with that program.',
		});
	}
}

/** Creates the missing directories that the node writes to. The config names them, so only its own user may do so. */
export async function createFolders(
	plan: UnitPlan,
	user: Account,
): Promise<Record<'created' | 'missing' | 'readOnly', string[]>> {
	const result = { created: [] as string[], missing: [] as string[], readOnly: [] as string[] };
	for (const path of ownFolders(plan)) {
		const mount = plan.view?.mounted.find((folder) => isWithin(path, folder)) ?? '/';
		const asUser = (...words: readonly string[]): Promise<boolean | undefined> =>
			succeedsAs(user, [...words, `./${relative(mount, path)}`], mount);
		// Root may have no rights on a network mount, and the user may not see a directory that exists.
		const isMissing = (await asUser('test', '-e')) === false && !existsSync(path);
		if (isMissing) {
			if (await asUser('mkdir', '-p')) result.created.push(path);
			else result.missing.push(path);
		} else if (!(await asUser('test', '-w'))) result.readOnly.push(path);
	}
	return result;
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
	await exemptFromRestarts();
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

/** Before systemd 246, a node's message that it is ready can be lost. See `UnitPlan.type`. */
export async function unitType(): Promise<'simple' | 'notify'> {
	const { stdout } = await run('systemctl', ['--version']).catch(() => ({ stdout: '' }));
	return Number(/\d+/.exec(stdout)?.[0]) < 246 ? 'simple' : 'notify';
}

export async function hasMainProcess(name: string): Promise<boolean> {
	const { stdout } = await run('systemctl', ['show', '--value', '-p', 'MainPID', name]).catch(() => ({ stdout: '' }));
	return Number(stdout) > 0;
}

/** A node that fails leaves its error and the fix in the unit's status. */
export async function enable(name: string): Promise<void> {
	try {
		await run('systemctl', ['enable', '--now', name]);
	} catch (cause) {
		const { stdout } = await run('systemctl', ['show', '--value', '-p', 'StatusText', name]);
		throw new PosterError('service-start', `${name}.service did not start. ${stdout}`.trim(), {
			cause,
			advice: `\`sudo journalctl -eu ${name}\` shows its log. Fix the cause, and repeat the command.`,
		});
	}
}

/** On Ubuntu, needrestart would restart the node after an automatic update of a library, at any time. */
async function exemptFromRestarts(): Promise<void> {
	if (existsSync(NEEDRESTART) || !['/etc/needrestart', '/etc/apt'].some((path) => existsSync(path))) return;
	await makeFolder(dirname(NEEDRESTART), 0o755);
	await writeFileAtomic(NEEDRESTART, await readText(join(INSTALLATION, 'bootstrap/needrestart.conf')), 0o644);
}
