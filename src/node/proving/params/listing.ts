/** Tells a member which parameter files this node has. */
import { createHash } from 'node:crypto';
import { createReadStream, existsSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { limits } from '../../../domain/limits.ts';
import { PUBLISHED_PARAMETERS } from '../../../domain/parameters.ts';
import type { Config } from '../../base/config/config.ts';
import { text } from '../../base/messaging/bounds.ts';
import type { Query } from '../../base/messaging/queries.ts';

export interface ListedFile {
	readonly name: string;
	/** Test parameters have no published digest, so the member states its own. */
	readonly digest: string;
}

export const PARAMETER_LIST: Query<null, ListedFile[]> = {
	name: 'parameter-list',
	callers: 'members',
	request: z.null(),
	response: z.array(z.object({ name: text, digest: text })).max(limits.queryItems),
};

export function listParameters({ params, testParameters }: Config['proofs']): Promise<ListedFile[]> {
	const present = PUBLISHED_PARAMETERS.filter(({ name }) => existsSync(join(testParameters ?? params, name)));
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
	for await (const chunk of createReadStream(path)) hash.update(chunk);
	return hash.digest().toString('hex', 0, 16);
}
