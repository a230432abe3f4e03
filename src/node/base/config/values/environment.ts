/** Environment variables take the same forms as flags and config values. */

import { isPosterError, PosterError } from '../../../../domain/errors.ts';
import { unquote } from '../../../../input/values.ts';
import { parseApiInfo, splitApiInfos } from '../../../../io/chain/rpc/endpoint-url.ts';

/** An empty variable counts as unset. Throws `config-invalid`. */
export function fromEnv<T>(env: NodeJS.ProcessEnv, name: string, parse: (text: string) => T): T | undefined {
	const text = unquote(env[name] ?? '');
	try {
		return text === '' ? undefined : parse(text);
	} catch (error) {
		if (!isPosterError(error, 'bad-value')) throw error;
		throw new PosterError('config-invalid', `${name}: ${error.message}`, {
			advice: 'Correct or unset this environment variable.',
		});
	}
}

/** Reads a variable such as FULLNODE_API_INFO. Each URL can contain a token. Throws `config-invalid`. */
export function endpointsFromEnv(env: NodeJS.ProcessEnv, name: string): { readonly url: string }[] | undefined {
	return fromEnv(env, name, (text) => {
		const urls = splitApiInfos(text);
		for (const url of urls) parseApiInfo(url);
		return urls.map((url) => ({ url }));
	});
}
