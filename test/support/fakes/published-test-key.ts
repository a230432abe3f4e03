/**
 * Preload with `--import` to treat the test key in vectors/native/params as the published 2 KiB key. The real key is not
 * in the repository, and `params fetch` succeeds only with a matching digest.
 */
import { PUBLISHED_PARAMETERS } from '../../../src/domain/parameters.ts';

const PUBLISHED_DIGEST = '0e0958009936b9d5e515ec97b8cb792d';
const TEST_DIGEST = 'ae07b06e2db9388519e4585d1b97038b';

for (const file of PUBLISHED_PARAMETERS) {
	if (file.digest === PUBLISHED_DIGEST) Object.assign(file, { digest: TEST_DIGEST });
}
