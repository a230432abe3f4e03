/** An external prover that returns a hash instead of a SNARK. Its argument is the time per proof in milliseconds. */
import { setTimeout as sleep } from 'node:timers/promises';
import { fakeProof, fakeVanilla } from './fake-proofs.ts';
import { serveProver } from './prover-protocol.ts';

serveProver({
	gpus: ['example'],
	acceptsVanilla: (vanilla, sector, statement) => vanilla.equals(fakeVanilla(statement, sector)),
	prove: (statement, signal) => sleep(Number(process.argv[2] ?? 0), fakeProof(statement), { signal }),
});
