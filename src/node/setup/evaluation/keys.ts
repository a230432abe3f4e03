/** Gets the verifying keys for `evaluate`, without writing to the operator's parameter folder. */
import { existsSync } from 'node:fs';
import { mkdir, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { expected, PosterError } from '../../../domain/errors.ts';
import type { ParameterFile } from '../../../domain/proofs/parameters.ts';
import { folderSource, gatewaySource } from '../../../io/params/source.ts';
import type { Clock } from '../../../ports/clock.ts';
import { duration } from '../../../text/format.ts';
import { type Config, isUrl, MESH_SOURCE } from '../../base/config/config.ts';
import { fetchParameters, type ParamsOptions } from '../../proving/params/params.ts';
import { wantedParameters } from '../../proving/params/required.ts';

/** A firewall that drops the download must not hold up the other steps. */
const DOWNLOAD_MS = 30_000;

export interface KeyFolder {
	readonly params: string;
	/** Why the folder lacks a key. */
	readonly downloadError?: PosterError;
}

/** Returns the configured folder if it has every key. Otherwise `folder` gets the missing keys, and links to the other files. */
export async function provideKeys(
	clock: Clock,
	{ proofs }: Config,
	{ folder, onStep, signal }: Omit<ParamsOptions, 'files'>,
): Promise<KeyFolder> {
	const isPresent = ({ name }: ParameterFile): boolean => existsSync(join(proofs.params, name));
	const files = wantedParameters({ proofs }, { proves: false }).filter((file) => !isPresent(file));
	if (files.length === 0 || proofs.testParameters !== undefined) return { params: proofs.params };
	await mkdir(folder);
	for (const { name } of wantedParameters({ proofs }, { proves: true }).filter(isPresent))
		await symlink(join(proofs.params, name), join(folder, name));
	// A gateway that never answers may use only its share of the time, so that every gateway is asked.
	const silenceMs = DOWNLOAD_MS / proofs.sources.filter(isUrl).length;
	const sources = proofs.sources
		.filter((source) => source !== MESH_SOURCE)
		.map((source) => (isUrl(source) ? gatewaySource(source, silenceMs) : folderSource(source)));
	const late = new AbortController();
	const cancel = clock.after(DOWNLOAD_MS, () =>
		late.abort(new PosterError('params-source-slow', `no source sent the key within ${duration(DOWNLOAD_MS)}`)),
	);
	try {
		await fetchParameters(clock, sources, { folder, files, onStep, signal: AbortSignal.any([signal, late.signal]) });
		return { params: folder };
	} catch (error) {
		signal.throwIfAborted();
		return { params: folder, downloadError: expected(error) };
	} finally {
		cancel();
	}
}
