/** The service's environment file. It keeps secrets out of the unit, which every user can read. */

import { join } from 'node:path';
import { parseEnv } from 'node:util';
import { ownValue } from '../../domain/collections/own-value.ts';
import { PosterError } from '../../domain/errors.ts';
import { isWithin } from '../../node/entry/home.ts';
import { INSTALLATION } from './installed.ts';

/** The node reads these if they are set. */
const OPTIONAL = [
	...['POSTER_NATIVE', 'POSTER_NATIVE_CUDA', 'POSTER_NATIVE_OPENCL', 'FIL_PROOFS_PARAMETER_CACHE', 'IPFS_GATEWAY'],
	...['SSL_CERT_FILE', 'SSL_CERT_DIR'],
	...['HTTPS_PROXY', 'HTTP_PROXY', 'NO_PROXY'].flatMap((name) => [name, name.toLowerCase()]),
];

/** The saved variables also reach the unit's commands that run as root, and these would change what those run. */
const NEVER_SAVED = /^(LD_|NODE_|BASH_|GCONV_|(PATH|ENV|IFS)$)/;

/** The variables of this shell that the service needs too. */
export function carriedVariables(required: readonly string[], env: NodeJS.ProcessEnv): Record<string, string> {
	const entries = [...required, ...OPTIONAL].flatMap((name) => {
		const value = ownValue(env, name);
		// The launcher names the workers of its own archive. A saved path would outlive an upgrade.
		const isBundled = name.startsWith('POSTER_NATIVE') && isWithin(value ?? '/', join(INSTALLATION, 'bin'));
		return value && !isBundled && !NEVER_SAVED.test(name) ? [[name, value] as const] : [];
	});
	return Object.fromEntries(entries);
}

/** Sets the variables in the file's text, and keeps its other lines. Throws `config-invalid`. */
export function withVariables(text: string, variables: NodeJS.Dict<string>): string {
	const saved = parseEnv(text);
	let lines = text.split('\n');
	if (lines.at(-1) === '') lines.pop();
	for (const [name, value = ''] of Object.entries(variables)) {
		if (saved[name] === value) continue;
		if (/['\n]/.test(value)) {
			throw new PosterError('config-invalid', `${name} contains a quote or a line break`, {
				advice: 'Correct this environment variable. In a URL, write a quote as %27.',
			});
		}
		lines = [...lines.filter((line) => !line.trimStart().startsWith(`${name}=`)), `${name}='${value}'`];
	}
	return lines.map((line) => `${line}\n`).join('');
}
