/**
 * Random inputs that are the same in every run, so that a commit always gets the same result. `TEST_SEED=N` selects
 * other inputs, as `npm run gate -- --long` does.
 */
import { createCipheriv, hash } from 'node:crypto';
// biome-ignore lint/style/noRestrictedImports: this file sets the seed for all others
import * as fc from 'fast-check';

export const SEED = Number(process.env['TEST_SEED'] ?? 1);

fc.configureGlobal({ seed: SEED });

export { fc };

const keystream = createCipheriv('aes-256-ctr', hash('sha256', String(SEED), 'buffer'), Buffer.alloc(16));

/** Every process gets the same sequence, so this is for garbage, and not for keys or unique names. */
export function randomBytes(length: number): Buffer {
	return keystream.update(Buffer.alloc(length));
}
