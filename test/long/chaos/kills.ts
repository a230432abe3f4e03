/**
 * `npm run chaos:kills -- [--kills N] [--seed S]`: a longer version of the crash recovery test. Prints one JSON object,
 * or fails with the kill that broke an invariant.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { killRun } from '../../support/kill-run.ts';

const { values } = parseArgs({
	options: { kills: { type: 'string', default: '400' }, seed: { type: 'string', default: '1' } },
});
const folder = await mkdtemp(join(tmpdir(), 'poster-kills-'));
console.log(
	JSON.stringify({ seed: Number(values.seed), ...(await killRun(folder, Number(values.kills), Number(values.seed))) }),
);
// A failed run throws above and keeps its folder.
await rm(folder, { recursive: true });
