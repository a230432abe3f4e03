/**
 * Compares the installed unit with the config file. A running node would show the difference only at its next start.
 */

import { existsSync, realpathSync } from 'node:fs';
import { access, constants, readlink } from 'node:fs/promises';
import { resolve } from 'node:path';
import { expected, type PosterError } from '../../domain/errors.ts';
import { type Config, loadConfig, missingParameters } from '../../node/entry/config.ts';
import { type Home, isWithin, lockHolder } from '../../node/entry/home.ts';
import { type ExaminedNode, type Finding, fail, ok, warn } from '../../node/entry/reports.ts';
import { loadServiceConfig } from '../home/configured-paths.ts';
import { askRoot } from '../privileges/index.ts';
import { ownerOf } from '../privileges/owners.ts';
import {
	findUnit,
	INSTALLATION,
	installCommand,
	PACKAGED_VERSIONS,
	PROGRAM,
	reinstallAdvice,
} from '../service/installed.ts';
import { needsOf, requiredVariables } from '../service/plan.ts';
import { LOAD_GPU_MODULE } from '../service/unit.ts';

/** The unit may set FULLNODE_API_INFO, which this process lacks, so the second try uses a placeholder URL. */
export function loadAsService(file: string): Promise<Config | PosterError> {
	return loadServiceConfig(file)
		.catch(() => loadConfig(file, { chain: { url: 'http://unused.invalid' } }))
		.catch(expected);
}

/** As `checkService`, but loads the config itself. The check of the config reports an error of that. */
export async function* checkRunningService(home: Home, file: string): AsyncGenerator<Finding> {
	const config = await loadAsService(file);
	if (!(config instanceof Error)) yield* checkService({ home, config }, file);
}

/** Yields nothing unless a unit starts this home with this config file. The usual fix is to install the unit again. */
export async function* checkService(
	{ home, config }: Pick<ExaminedNode, 'home' | 'config'>,
	file: string,
	unitFolder?: string,
): AsyncGenerator<Finding> {
	const { root } = home.paths;
	const unit = await findUnit(root, unitFolder);
	if (unit === undefined || (unit.path('--config') ?? home.paths.config) !== resolve(file)) return;
	const owner = await ownerOf(root);
	const { writable, gpu } = needsOf(config, root, owner);
	const findings: Finding[] = [];
	const add = (level: typeof fail, problem: string, fix = reinstallAdvice(root, unit)): void =>
		void findings.push(level(`${unit.name}.service ${problem}`, fix));

	const user = unit.words('User').at(-1) ?? 'root';
	if (user === 'root' && owner.uid !== 0) {
		const fix = `Give the home to root, or remove your own User= line. ${reinstallAdvice(root, unit)}`;
		add(warn, `runs as root, and obeys a home that ${owner.name} can write`, fix);
	} else if (![owner.name, String(owner.uid)].includes(user)) {
		add(fail, `runs as ${user}, but the home belongs to ${owner.name}`);
	}

	const [program = ''] = unit.words('ExecStart');
	if (program.startsWith('/') && !existsSync(program)) add(fail, `starts ${program}, which does not exist`);
	else if (program.endsWith('/poster-node') && realpathSync(program) !== PROGRAM) {
		add(warn, `starts ${program}, but this command is ${PROGRAM}`);
	}

	for (const { path, use } of writable) {
		if (unit.writable().some((folder) => isWithin(path, folder))) continue;
		const hasNothingToWrite = use === 'parameters' && missingParameters(config).length === 0;
		add(hasNothingToWrite ? warn : fail, `does not let the node write its ${use} to ${path}`);
	}

	// Compare what the unit shows and hides of other users' files with what a new unit would (service/homes.ts).
	if (user !== 'root') {
		const { view, problems } = await askRoot('checkAccess', { home: root, config: file }, config);
		for (const path of view.mounted)
			if (!unit.mounted().includes(path)) add(fail, `does not let the node read ${path}`);
		for (const { path, fix } of problems) add(fail, `cannot read ${path}`, fix);
		for (const path of view.hidden) {
			const isHidden = unit.words('InaccessiblePaths').includes(`-${path}`);
			if (!isHidden && (await mayOpen(path))) add(warn, `does not hide ${path}`);
		}
		// Only a unit of release 0.11 hides homes in this way. Its bind mounts hold on to a disk (service/view.ts).
		if (unit.words('TemporaryFileSystem').length > 0)
			add(warn, 'does not notice when a disk in a closed home is unmounted');
	}

	if (await runsReplacedPackage(home)) {
		const restart = `Run \`sudo systemctl restart ${unit.name}\` at a safe time: see docs/guides/operations.md#upgrade.`;
		add(warn, 'has not been restarted since the package was upgraded', restart);
	}
	if (gpu && unit.words('PrivateDevices').at(-1) === 'true') add(fail, 'hides the GPUs from the node');
	else if (gpu && !unit.words('ExecStartPre').includes(LOAD_GPU_MODULE)) {
		add(warn, 'does not load nvidia-uvm, which CUDA needs after a reboot');
	}

	// Only root can read an environment file, so we assume that it sets every required variable.
	const hasEnvironmentFile = unit.words('EnvironmentFile').some((path) => existsSync(path.replace(/^-/, '')));
	for (const name of hasEnvironmentFile ? [] : await requiredVariables(file)) {
		if (Object.hasOwn(unit.variables(), name)) continue;
		add(fail, `does not set ${name}, which the config needs`, `Run \`${installCommand(root, [name])}\`.`);
	}
	if (!unit.isEnabled) add(warn, 'does not start at boot', `Run \`sudo systemctl enable ${unit.name}\`.`);
	yield* findings.length > 0 ? findings : [ok(`${unit.name}.service fits the config`)];
}

/** The command runs as the service's user. */
function mayOpen(path: string): Promise<boolean> {
	return Promise.any([access(path, constants.R_OK), access(path, constants.X_OK)]).then(
		() => true,
		() => false,
	);
}

async function runsReplacedPackage({ paths }: Home): Promise<boolean> {
	const holder = await lockHolder(paths.lock);
	if (holder === undefined || !isWithin(INSTALLATION, PACKAGED_VERSIONS)) return false;
	const program = await readlink(`/proc/${holder.pid}/exe`).catch(() => undefined);
	return program !== undefined && !isWithin(program, INSTALLATION);
}
