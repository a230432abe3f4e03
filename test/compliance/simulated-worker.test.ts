/** Runs the real worker's compliance tests (test/integration/native.test.ts) on the worker of the whole-node simulator. */
import { join } from 'node:path';
import { commROf, Disk, WINDOW_TYPE } from '../sim/whole/fakes/disk.ts';
import { Hardware } from '../sim/whole/fakes/worker.ts';
import { tagProof } from '../support/fakes/tag-verifier.ts';
import { EVEN_CURVE, RECORDED_CURVES } from '../support/progress-curves.ts';
import { blsSigned, secpSigned } from '../support/signatures.ts';
import { silentLog } from '../support/silent-log.ts';
import { hurried } from '../support/system-clock.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { proverCompliance } from './prover.ts';
import { storageFaultCompliance } from './storage-faults.ts';
import { vanillaCompliance } from './vanilla.ts';
import { verifierCompliance } from './verifier.ts';

const root = temporaryFolder('poster-simulated-');
const miner = 1000;
const sectors = [4, 5].map((number) => ({ number, commR: commROf(miner, number) }));
const request = { proofType: WINDOW_TYPE, miner, randomness: `${'5b'.repeat(31)}1b`, sectors };
let machines = 0;

function open(curve = EVEN_CURVE) {
	const folder = join(root, String(machines++));
	const disk = new Disk('/mnt/a', { [miner]: [4, 5] });
	const config = { storage: { paths: [disk.path] }, prover: { slots: [{ kind: 'cpu' }] }, proofs: {} };
	const hardware = Object.assign(new Hardware(folder, 10), { curve });
	const workers = hardware.workers(config, () => [disk], { clock: hurried(1), log: silentLog });
	return { ...workers, disk, request, path: join(folder, 'spool') };
}

vanillaCompliance('simulated', async () => open());

storageFaultCompliance('simulated', async () => {
	const { source, disk } = open();
	const harm = (kind) => (kind === 'unmounted' ? Object.assign(disk, { outage: kind }) : disk.write(miner, [4], kind));
	return { source, request: { ...request, sectors: sectors.slice(0, 1) }, harm };
});

for (const [name, curve] of Object.entries(RECORDED_CURVES)) {
	proverCompliance(`simulated with the curve ${name}`, async () => {
		const { slots, verifier, sample } = open(curve);
		return { slot: slots[0], verifier, job: await sample(WINDOW_TYPE) };
	});
}

const message = new TextEncoder().encode('a message');
verifierCompliance('simulated', async () => ({
	verifier: open().verifier,
	statement: request,
	proof: tagProof(request),
	signatures: [secpSigned(message), blsSigned(message)],
}));
