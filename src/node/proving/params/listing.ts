/** Tells a member which parameter files this node has. */

import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { z } from 'zod';
import { limits } from '../../../domain/limits.ts';
import { type ParameterFile, PUBLISHED_PARAMETERS } from '../../../domain/proofs/parameters.ts';
import { mounts } from '../../../mounts/index.ts';
import type { Config } from '../../base/config/config.ts';
import { text } from '../../base/messaging/bounds.ts';
import { query } from '../../base/messaging/fields.ts';

export interface ListedFile {
	readonly name: string;
	/** Test parameters have no published digest, so the member states its own. */
	readonly digest: string;
}

export const PARAMETER_LIST = query(
	'parameter-list',
	'members',
	z.null(),
	z.array(z.object({ name: text, digest: text })).max(limits.queryItems),
);

export async function listParameters({ params, testParameters }: Config['proofs']): Promise<ListedFile[]> {
	const present: ParameterFile[] = [];
	for (const file of PUBLISHED_PARAMETERS) {
		const found = await mounts.stat(join(testParameters ?? params, file.name)).catch(() => undefined);
		if (found !== undefined) present.push(file);
	}
	return Promise.all(
		present.map(async ({ name, digest }) => ({
			name,
			digest: testParameters === undefined ? digest : await digestOf(join(testParameters, name)),
		})),
	);
}

/** The format of `ParameterFile.digest`. */
async function digestOf(path: string): Promise<string> {
	const hash = createHash('blake2b512');
	for (let at = 0; ; at += limits.paramsChunkBytes) {
		const { bytes } = await mounts.read(path, at, limits.paramsChunkBytes);
		hash.update(bytes);
		if (bytes.length < limits.paramsChunkBytes) return hash.digest().toString('hex', 0, 16);
	}
}
