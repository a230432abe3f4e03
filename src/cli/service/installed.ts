/** Reads the units that are installed on this machine. */
import { existsSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { basename, join, resolve } from 'node:path';
import { isWithin } from '../../node/entry/home.ts';
import { shellCommand } from '../../text/shell.ts';
import { subdirectoryOf } from './homes.ts';
import { DEFAULT_UNIT, wordsOf } from './unit.ts';

export const UNIT_FOLDER = '/etc/systemd/system';
/** The package's unit. One of the same name in `UNIT_FOLDER` replaces it. */
const PACKAGED_UNIT = `/lib/systemd/system/${DEFAULT_UNIT}.service`;

/** Node resolves links, so this is the real path. */
export const INSTALLATION = resolve(import.meta.dirname, '../../..');
/** The package keeps a copy of each version here for as long as a process runs it. See bootstrap/debian/postinst. */
export const PACKAGED_VERSIONS = '/usr/lib/poster-node/versions';
export const PACKAGED_PROGRAM = '/usr/bin/poster-node';
export const PROGRAM = isWithin(INSTALLATION, PACKAGED_VERSIONS)
	? PACKAGED_PROGRAM
	: join(INSTALLATION, 'bin/poster-node');

/** The launcher's variable for a Node that is not part of the installation. See bin/find-node.sh. */
export const NODE_VARIABLE = isWithin(process.execPath, INSTALLATION) ? undefined : `POSTER_NODEJS=${process.execPath}`;
/** The words after `sudo` that start this program. sudo's PATH lacks a Node that a version manager has installed. */
export const SUDO_PROGRAM =
	NODE_VARIABLE === undefined || /^\/usr(\/local)?\/bin\//.test(process.execPath)
		? [PROGRAM]
		: [NODE_VARIABLE, PROGRAM];

/** A unit file together with its drop-ins. */
export class InstalledUnit {
	readonly name: string;
	readonly isEnabled: boolean;
	readonly #text: string;

	constructor(name: string, text: string, isEnabled: boolean) {
		this.name = name;
		this.isEnabled = isEnabled;
		this.#text = text.replaceAll('\\\n', ' ');
	}

	/** The words of all assignments. As in systemd, an empty assignment resets the list. */
	words(key: string): readonly string[] {
		// The flag `m` would also end a line at U+2028, which systemd takes as part of a value.
		const assignment = new RegExp(`(?:^|\n)[ \\t]*${key}[ \\t]*=([^\n]*)`, 'g');
		const values = [...this.#text.matchAll(assignment)].map(([, value = '']) => wordsOf(value));
		return values.slice(values.findLastIndex((words) => words.length === 0) + 1).flat();
	}

	/** The absolute path that a flag of the start command names. */
	path(flag: '--home' | '--config'): string | undefined {
		// `--home=DIR` becomes two words.
		const words = this.words('ExecStart').flatMap((word) => word.split(/(?<=^--\w+)=/));
		if (!words.includes('start') || !words.includes(flag)) return undefined;
		const value = words[words.indexOf(flag) + 1];
		return value ? resolve('/', value) : undefined;
	}

	variables(): Record<string, string> {
		return Object.fromEntries(this.words('Environment').map((word) => word.split(/=(.*)/, 2)));
	}

	/** The subdirectories of closed homes that the service sees. */
	mounted(): readonly string[] {
		// They are the arguments of the script in view.ts. Units of release 0.11 and drop-ins bind them directly.
		const words = ['ExecStartPre', 'BindPaths', 'BindReadOnlyPaths'].flatMap((key) => this.words(key));
		const paths = words.map((word) => word.replace(/^-/, ''));
		return [...new Set(paths.filter((path) => subdirectoryOf(path) === path))];
	}

	writable(): readonly string[] {
		if (this.words('ProtectSystem').at(-1) !== 'strict') return ['/'];
		const listed = this.words('ReadWritePaths').map((path) => path.replace(/^[-+]+/, ''));
		return ['/dev/shm', ...listed];
	}
}

/** The unit that starts this home. Units that this user cannot read are skipped. */
export async function findUnit(home: string, folder = UNIT_FOLDER): Promise<InstalledUnit | undefined> {
	const list = (path: string, suffix: string): Promise<string[]> =>
		readdir(path).then(
			(names) => names.filter((name) => name.endsWith(suffix)).sort(),
			() => [],
		);
	const unitFiles = await list(folder, '.service');
	if (!unitFiles.includes(basename(PACKAGED_UNIT))) unitFiles.push(PACKAGED_UNIT);
	for (const path of unitFiles) {
		const file = basename(path);
		const dropIns = (await list(join(folder, `${file}.d`), '.conf')).map((name) => join(`${file}.d`, name));
		const texts = [path, ...dropIns].map((name) => readFile(resolve(folder, name), 'utf8').catch(() => ''));
		const isEnabled = existsSync(join(folder, 'multi-user.target.wants', file));
		const unit = new InstalledUnit(file.replace(/\.service$/, ''), (await Promise.all(texts)).join('\n'), isEnabled);
		if (unit.path('--home') === home) return unit;
	}
	return undefined;
}

/** sudo has a PATH of its own, and drops the variables that it is not told to keep. */
export function installCommand(home: string, variables: readonly string[] = [], flags: readonly string[] = []): string {
	const keep = variables.length === 0 ? [] : [`--preserve-env=${variables.join()}`];
	return shellCommand(['sudo', ...keep, ...SUDO_PROGRAM, 'service', '--install', '--home', home, ...flags]);
}

export function reinstallAdvice(home: string, { name }: InstalledUnit): string {
	return `Run \`${installCommand(home)}\`, then \`sudo systemctl restart ${name}\`.`;
}
