/** Reads the units that are installed on this machine. */
import { existsSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { join, relative, resolve } from 'node:path';
import { shellCommand } from '../../text/shell.ts';
import { wordsOf } from './unit.ts';

export const UNIT_FOLDER = '/etc/systemd/system';
/** Node resolves links, so this is the real path. */
export const PROGRAM = resolve(import.meta.dirname, '../../../bin/poster-node');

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
		const values = [...this.#text.matchAll(new RegExp(`^[ \\t]*${key}[ \\t]*=(.*)$`, 'gm'))].map(([, value = '']) =>
			wordsOf(value),
		);
		return values.slice(values.findLastIndex((words) => words.length === 0) + 1).flat();
	}

	/** The absolute path that a flag of the start command names. */
	path(flag: '--home' | '--config'): string | undefined {
		const words = this.words('ExecStart').flatMap((word) => word.split(/(?<=^--\w+)=/));
		const value = words.includes('start') && words.includes(flag) && words[words.indexOf(flag) + 1];
		return value ? resolve('/', value) : undefined;
	}

	variables(): Record<string, string> {
		return Object.fromEntries(this.words('Environment').map((word) => word.split(/=(.*)/, 2)));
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
	for (const file of await list(folder, '.service')) {
		const dropIns = (await list(join(folder, `${file}.d`), '.conf')).map((name) => join(`${file}.d`, name));
		const texts = [file, ...dropIns].map((name) => readFile(join(folder, name), 'utf8').catch(() => ''));
		const isEnabled = existsSync(join(folder, 'multi-user.target.wants', file));
		const unit = new InstalledUnit(file.replace(/\.service$/, ''), (await Promise.all(texts)).join('\n'), isEnabled);
		if (unit.path('--home') === home) return unit;
	}
	return undefined;
}

export function isWithin(path: string, folder: string): boolean {
	return !/^\.\.(\/|$)/.test(relative(folder, path));
}

/** sudo has a PATH of its own, and drops the variables that it is not told to keep. */
export function installCommand(home: string, variables: readonly string[] = [], flags: readonly string[] = []): string {
	const keep = variables.length === 0 ? [] : [`--preserve-env=${variables.join()}`];
	return shellCommand(['sudo', ...keep, PROGRAM, 'service', '--install', '--home', home, ...flags]);
}

export function reinstallAdvice(home: string, { name }: InstalledUnit): string {
	return `Run \`${installCommand(home)}\`, then \`sudo systemctl restart ${name}\`.`;
}
