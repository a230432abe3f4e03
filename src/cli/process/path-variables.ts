/** A variable in a shell's profile is easily forgotten. So an error about a path names the variable that gave the path. */
import { join, resolve } from 'node:path';
import { isPosterError, PosterError } from '../../domain/errors.ts';

type Gives = (folder: string, path: string) => boolean;

const isSame: Gives = (folder, path) => path === folder;
const contains: Gives = (folder, path) => `${path}/`.startsWith(`${folder}/`);

/** Any path may lie in the temporary directory, so its variables answer only for the directory itself. */
const VARIABLES: Readonly<Record<string, Gives>> = {
	FIL_PROOFS_PARAMETER_CACHE: contains,
	XDG_CACHE_HOME: (folder, path) => contains(join(folder, 'poster-node'), path),
	TMPDIR: isSame,
	TMP: isSame,
	TEMP: isSame,
};

export function withPathVariable(error: unknown, env: NodeJS.ProcessEnv): unknown {
	if (!isPosterError(error, 'file-io', 'params-io')) return error;
	const { code, message, advice, meta } = error;
	const path = resolve(String(meta['path']));
	const [name] = Object.entries(VARIABLES).find(([key, gives]) => env[key] && gives(resolve(env[key]), path)) ?? [];
	if (name === undefined) return error;
	return new PosterError(code, `${message} (the path comes from ${name})`, { cause: error, advice, meta });
}
