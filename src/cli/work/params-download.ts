/** The download of `params fetch`. It may run in another process than the command, so its sources are plain data. */
import { PosterError } from '../../domain/errors.ts';
import { createClock } from '../../io/observe/clock.ts';
import { folderSource, gatewaySource, httpSource, type ParameterSource } from '../../io/params/source.ts';
import { isUrl } from '../../node/entry/config.ts';
import { fetchParameters, type ParamsOptions } from '../../node/entry/files.ts';
import { onEnd } from '../process/end-signals.ts';
import { openLine } from '../terminal/progress-line.ts';
import { watchTransfer } from '../terminal/transfer-watch.ts';

/** A string is the URL of a gateway, or a directory. */
export type Source =
	| string
	| { readonly name: string; readonly folder: string }
	| { readonly name: string; readonly url: string; readonly headers: Readonly<Record<string, string>> }
	| { readonly name: string; readonly failure: string };

export interface Download extends Pick<ParamsOptions, 'folder' | 'files'> {
	readonly sources: readonly Source[];
}

export type Fetched = Awaited<ReturnType<typeof fetchParameters>>;

export function downloadParameters({ sources, ...what }: Download): Promise<Fetched> {
	return withProgress(what, (all) => fetchParameters(createClock(), sources.map(openSource), all));
}

function openSource(source: Source): ParameterSource {
	if (typeof source === 'string') return isUrl(source) ? gatewaySource(source) : folderSource(source);
	const { name } = source;
	if ('folder' in source) return { ...folderSource(source.folder), name };
	if ('url' in source) return httpSource({ ...source, urlOf: (file) => `${source.url}${file.name}` });
	return { name, open: () => Promise.reject(new PosterError('params-source-lacks', source.failure)) };
}

/** Runs with progress on stderr and stops gracefully on a signal. */
export async function withProgress<T>(
	what: Pick<ParamsOptions, 'folder' | 'files'>,
	run: (options: ParamsOptions) => Promise<T>,
): Promise<T> {
	const stop = new AbortController();
	onEnd(() => stop.abort(new PosterError('params-stopped', 'stopped', { advice: 'Run the command again to resume.' })));
	using line = openLine(process.stderr);
	return await run({ ...what, onStep: watchTransfer(line), signal: stop.signal });
}
