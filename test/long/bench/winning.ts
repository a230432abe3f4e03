/**
 * `npm run bench -- winning [--json] [--mesh-only] [--requests N]`: a 32 GiB WinningPoSt, compared with rust-fil-proofs, and
 * the time that a mesh adds to it. The overhead is the median of the requests' elapsed times less their SNARKs'.
 * It needs an idle machine, because a request fails after 25 s.
 */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { percentile } from '../../../src/core/slots/index.ts';
import { requestThroughMesh } from './winning-mesh.ts';

const { values } = parseArgs({
	options: { json: { type: 'boolean' }, 'mesh-only': { type: 'boolean' }, requests: { type: 'string', default: '5' } },
});
const count = Number(values.requests);
if (!Number.isInteger(count) || count < 1 || count > 64) {
	process.stderr.write('--requests must be a whole number from 1 to 64.\n');
	process.exit(2);
}
const note = (text: string) => process.stderr.write(`${text}\n`);

function compareWithLibrary() {
	const command = [join(import.meta.dirname, '../../../scripts/bench-prover.ts'), '--winning', '--json'];
	const { stdout, status } = spawnSync(process.execPath, command, {
		encoding: 'utf8',
		stdio: ['ignore', 'pipe', 'inherit'],
	});
	const last = stdout.trim().split('\n').at(-1) ?? '';
	if (!last.startsWith('{')) throw new Error(`The comparison with rust-fil-proofs failed with exit code ${status}.`);
	note(last);
	const report = JSON.parse(last);
	return { ...report, verified: report.verified && status === 0 };
}

const native = values['mesh-only'] ? { verified: true, ratioCpu: null, ratioWall: null } : compareWithLibrary();
const requests = await requestThroughMesh(count, note);
const overheadsMs = requests.map(({ elapsedMs, snarkMs }) => elapsedMs - snarkMs);
const { ratioCpu, ratioWall } = native;
const verified = native.verified && requests.every((request) => request.verified);
const meshOverheadMs = percentile(overheadsMs, 50);
if (!values.json) {
	console.log(verified ? 'Every proof verifies.' : 'A PROOF DOES NOT VERIFY.');
	if (ratioCpu !== null)
		console.log(`Against rust-fil-proofs: ${ratioCpu} of the CPU time, ${ratioWall} of the elapsed time.`);
	console.log(`The mesh adds ${meshOverheadMs} ms (each request: ${overheadsMs.join(', ')}).`);
}
console.log(JSON.stringify({ verified, ratioCpu, ratioWall, meshOverheadMs }));
process.exitCode = verified ? 0 : 1;
