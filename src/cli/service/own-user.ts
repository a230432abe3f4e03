/** `service --install --own-user` gives a service the user and the home that the Debian package creates. */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual, promisify } from 'node:util';
import { PosterError } from '../../domain/errors.ts';
import type { Config } from '../../node/entry/config.ts';
import { isWithin, SERVICE_HOME, SERVICE_USER } from '../../node/entry/home.ts';
import { shellCommand } from '../../text/shell.ts';
import { type AccessProblem, reposOf, type ServedNode } from './access.ts';
import { type Account, findAccount } from './account.ts';
import { INSTALLATION, SUDO_PROGRAM } from './installed.ts';

const run = promisify(execFile);

/** Rejects `home-owner`. */
export async function createServiceUser(): Promise<Account> {
	const definition = join(INSTALLATION, 'bootstrap/debian/sysusers.conf');
	const { stderr } = await run('systemd-sysusers', [definition]).catch(({ message }: Error) => ({ stderr: message }));
	const account = await findAccount(SERVICE_USER);
	if (account === undefined) {
		throw new PosterError('home-owner', `cannot create the user ${SERVICE_USER}: ${stderr}`, {
			advice: `Run \`sudo useradd --system --home-dir ${SERVICE_HOME} ${SERVICE_USER}\`, and repeat the command.`,
		});
	}
	if (!existsSync(SERVICE_HOME)) {
		await run('install', ['-d', '-m', '700', '-o', account.name, '-g', String(account.gid), SERVICE_HOME]);
	}
	return account;
}

interface PresentState {
	readonly owner: Account;
	/** The config as the present owner reads it. */
	readonly before: Config;
	readonly isRunning: boolean;
}

/**
 * Gives an existing home to its new owner, unless the node would then not work.
 * Rejects `home-owner`, `home-in-use`.
 */
export async function handOver(
	node: ServedNode,
	present: PresentState,
	problems: readonly AccessProblem[],
): Promise<void> {
	const { config, configFile, home, owner } = node;
	const refusal = (reason: string, advice: string): PosterError =>
		new PosterError('home-owner', `${home} cannot be given to ${owner.name}: ${reason}`, { advice });
	if (!isDeepStrictEqual(config, present.before)) {
		throw refusal('~ in its config would name another directory', `Write the paths in ${configFile} in full.`);
	}
	const minerFolder = [...(config.storage?.paths ?? []), ...reposOf(config)].find((path) => isWithin(path, home));
	if (minerFolder !== undefined)
		throw refusal(`it contains ${minerFolder}`, "Move the node's files to a directory of their own.");
	const unreadable = problems.find(({ path }) => !isWithin(path, home));
	if (unreadable !== undefined) throw refusal(`that user cannot read ${unreadable.path}`, unreadable.fix);
	if (present.isRunning) {
		const stop = shellCommand(['sudo', ...SUDO_PROGRAM, 'stop', '--drain', '--home', home]);
		throw new PosterError('home-in-use', `the running node would lose access to ${home}`, {
			advice: `Nothing else is in the way. Run \`${stop}\`, and repeat the command.`,
		});
	}
	// The slash makes chown follow a home that is a link. It follows no link inside the home. Wherever the present owner
	// may have pointed it, only that user's own files change hands.
	await run('chown', ['-R', '-P', `--from=${present.owner.uid}`, `${owner.uid}:${owner.gid}`, `${home}/`]);
}
