/**
 * Preload with `--import` to treat the test key in vectors/native/params as the published 2 KiB key. The real key is not
 * in the repository, and `params fetch` succeeds only with a matching digest. POSTER_TEST_PUBLISHED names another
 * folder, whose parameters then count as published too.
 */
import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parameterFiles } from '../../../src/domain/proofs/parameters.ts';

const { POSTER_TEST_PUBLISHED } = process.env;
const folder = POSTER_TEST_PUBLISHED ?? join(import.meta.dirname, '../../vectors/native/params');
const [key, parameters] = parameterFiles([10], true);
const digestOf = ({ name }) => hash('blake2b512', readFileSync(join(folder, name))).slice(0, 32);

key.digest = digestOf(key);
if (POSTER_TEST_PUBLISHED) Object.assign(parameters, { digest: digestOf(parameters), head: key });
