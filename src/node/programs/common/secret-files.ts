/** The files of the miner software that a service with its own user must not read, whatever their permissions. */
import { join } from 'node:path';

/** Curio's package creates this file readable by everyone, and it holds the database login (apt/DEBIAN/postinst). */
const CURIO_VARIABLES = '/etc/curio.env';

export function secretFiles(repos: readonly string[]): string[] {
	return [CURIO_VARIABLES, ...repos.flatMap((repo) => [join(repo, 'keystore'), join(repo, 'token')])];
}
