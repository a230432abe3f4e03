/** Environment variables take the same forms as flags and config values. */
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import { unquote } from '../../../domain/values.ts';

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
