/** `service` prints the systemd unit for a home, and `service --install` installs it. */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { parseEnv, promisify } from 'node:util';
import { PosterError } from '../../domain/errors.ts';
import { type Config, loadConfig, verifies } from '../../node/entry/config.ts';
import { lockHolder, makeFolder, openHome, unlessMissing, writeFileAtomic } from '../../node/entry/home.ts';
import { shellCommand } from '../../text/shell.ts';
import { usageError } from '../exit.ts';
import { type CommonOptions, printRemark, printResult } from '../output.ts';
import { findUnit, type InstalledUnit, installCommand, PROGRAM, UNIT_FOLDER } from '../service/installed.ts';
import { type Account, needsOf, ownerOf, requiredVariables } from '../service/plan.ts';
import { DEFAULT_UNIT, environmentFile, ownFolders, type UnitPlan, unitText } from '../service/unit.ts';
import { carriedVariables, withVariables } from '../service/variables.ts';

export interface ServiceOptions extends CommonOptions {
	readonly install?: boolean;
	readonly name?: string;
	readonly config?: string;
}

const HEADER = '# Written by `poster-node service`. Put your own settings into a drop-in: `systemctl edit`.\n';
const run = promisify(execFile);

export async function service(options: ServiceOptions): Promise<void> {
	const { paths } = await openHome(options.home);
	const home = paths.root;
	const owner = await ownerOf(paths.root);
	const installed = await findUnit(paths.root);
	const name = options.name ?? installed?.name ?? DEFAULT_UNIT;
	const ownConfig = options.config === undefined ? installed?.path('--config') : resolve(options.config);
	// `~` in the config means the owner's directory, not root's.
	process.env['HOME'] = owner.folder;
	const required = await requiredVariables(ownConfig ?? paths.config);
	const carried = carriedVariables(required, process.env);
	const command = installCommand(home, Object.keys(carried), [
		...(options.name === undefined ? [] : ['--name', name]),
		...(options.config === undefined ? [] : ['--config', resolve(options.config)]),
	]);
	if (options.install) requireInstallable(name, installed?.name, command);

	const saved = options.install ? await readText(environmentFile(name)) : '';
	const variables = { ...carriedVariables(required, installed?.variables() ?? {}), ...parseEnv(saved), ...carried };
	// Read the config as the service will.
	Object.assign(process.env, variables);
	const unset = required.filter((variable) => !process.env[variable]);
	if (options.install && unset.length > 0) {
		throw new PosterError('config-invalid', `the config needs ${unset.join(' and ')}, and the service has no value`, {
			advice: `Export it, and repeat the command with \`sudo --preserve-env=${unset.join()}\`. It is saved in ${environmentFile(name)}.`,
		});
	}
	const config = await loadConfig(ownConfig ?? paths.config);
	const plan = { name, user: owner.name, program: [PROGRAM], home, config: ownConfig, ...needsOf(config, home, owner) };
	const { stdout } = await run('systemctl', ['--version']).catch(() => ({ stdout: '' }));
	const type = Number(/\d+/.exec(stdout)?.[0]) < 246 ? 'simple' : 'notify';
	const unit = HEADER + unitText({ ...plan, type });
	const file = join(UNIT_FOLDER, `${name}.service`);
	const report = { name, file, user: owner.name, unit, variables: Object.keys(variables) };
	const notes = [...flagNotes(installed), ...workerNotes(config, plan)];
	if (!options.install) {
		printResult(options.json, { ...report, installed: false, notes, next: [command] }, () => unit.trimEnd());
		if (!options.json) printRemark(['', ...notes, `To install this unit, run:\n  ${command}`].join('\n'));
		return;
	}
	notes.unshift(...(await install(plan, owner, { file, unit, environment: withVariables(saved, variables) })));
	const isActive = await succeeds(run('systemctl', ['is-active', name]));
	const isInTerminal = !isActive && (await lockHolder(paths.lock)) !== undefined;
	const next = [
		...(isInTerminal ? [shellCommand(['sudo', PROGRAM, 'stop', '--drain', '--home', home])] : []),
		...(isActive && installed?.isEnabled ? [] : [`sudo systemctl enable ${isActive ? '' : '--now '}${name}`]),
		...(isActive ? [`sudo systemctl restart ${name}`] : []),
	];
	printResult(options.json, { ...report, installed: true, notes, next }, () =>
		[
			`Installed ${file}. It runs ${home} as ${owner.name}.`,
			...notes,
			`\nRun next:\n  ${next.join('\n  ')}\n`,
			...(type === 'notify' ? ['That waits until the node is ready, including any download of parameters.'] : []),
			`\`sudo journalctl -fu ${name}\` shows the log.`,
		].join('\n'),
	);
}

function requireInstallable(name: string, installedName: string | undefined, command: string): void {
	if (!existsSync('/run/systemd/system')) {
		throw new PosterError('service-no-systemd', 'this machine does not run systemd', {
			advice: 'Let your supervisor run `poster-node start`. docs/service.md lists what it needs.',
		});
	}
	if (process.getuid?.() !== 0) {
		throw new PosterError('service-not-root', 'only root can install a unit', { advice: `Run: ${command}` });
	}
	if (installedName !== undefined && installedName !== name) {
		throw usageError(`${installedName}.service already runs this home`, 'Omit --name to update that unit.');
	}
	if (installedName === undefined && existsSync(join(UNIT_FOLDER, `${name}.service`))) {
		throw usageError(
			`${name}.service exists and does not name this home`,
			`Add --name ${name}-2, or remove that unit.`,
		);
	}
}

/** Returns notes on what it did besides writing the unit. */
async function install(
	plan: UnitPlan,
	{ name: user, uid, gid }: Account,
	{ file, unit, environment }: Readonly<Record<'file' | 'unit' | 'environment', string>>,
): Promise<string[]> {
	const asUser = (...words: readonly string[]): Promise<boolean> =>
		succeeds(run('setpriv', [`--reuid=${uid}`, `--regid=${gid}`, '--init-groups', ...words], { cwd: '/' }));
	if (!(await asUser('test', '-x', PROGRAM))) {
		throw new PosterError('service-program', `${user} cannot run ${PROGRAM}`, {
			advice: 'Install the release archive in /opt, and repeat the command with that program.',
		});
	}
	const notes: string[] = [];
	for (const path of ownFolders(plan)) {
		// Root may have no rights on a network mount.
		const create = async (): Promise<boolean> =>
			(await asUser('mkdir', '-p', path)) || succeeds(run('install', ['-d', '-o', user, '-g', String(gid), path]));
		if (!(await asUser('test', '-e', path)) && (await create())) notes.push(`Created ${path}.`);
		if (!(await asUser('test', '-w', path))) notes.push(`${user} cannot write to ${path}. Check its owner and mount.`);
	}
	if (environment !== '') {
		const path = environmentFile(plan.name);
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

/** Names only, because a value can be a secret. */
function flagNotes(installed: InstalledUnit | undefined): string[] {
	const flags = installed?.words('ExecStart').flatMap((word) => /^--(?!home|config)[\w-]+/.exec(word)?.[0] ?? []) ?? [];
	if (flags.length === 0) return [];
	return [
		`The new unit does not pass ${[...new Set(flags)].join(', ')}. Before you restart, check that the config has these values.`,
	];
}

function workerNotes(config: Config, { user, home }: UnitPlan): string[] {
	if (!verifies(config) || config.native.worker !== undefined || process.env['POSTER_NATIVE']) return [];
	const doctor = shellCommand(['poster-node', 'doctor', '--home', home]);
	return [
		`The service cannot build the native worker. To build it, run \`${doctor}\` as ${user} now and after each upgrade.`,
	];
}

async function readText(path: string): Promise<string> {
	return (await unlessMissing(readFile(path, 'utf8'), path)) ?? '';
}

function succeeds(command: Promise<unknown>): Promise<boolean> {
	return command.then(
		() => true,
		() => false,
	);
}
