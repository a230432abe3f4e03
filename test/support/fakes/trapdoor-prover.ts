/**
 * An external prover that replaces only the SNARK. It forges PoSt proofs with the public secrets of
 * `poster-native params generate-test --fast`. The real verifier accepts them under that key and no other.
 *
 * Usage: node trapdoor-prover.ts --params DIR [--seed N] [--delay-ms N] [--hold FILE]
 * `--delay-ms` is the minimum time per proof. Proofs are withheld while the `--hold` file exists.
 */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { parameterFiles } from '../../../src/domain/proofs/parameters.ts';
import { holdWhileExists } from './hold.ts';
import { serveProver } from './prover-protocol.ts';
import { forgeProof } from './trapdoor.ts';

const { values } = parseArgs({
	options: {
		params: { type: 'string' },
		seed: { type: 'string', default: '0' },
		'delay-ms': { type: 'string', default: '0' },
		hold: { type: 'string' },
	},
});
const folder = values.params;
if (folder === undefined) throw new Error('--params must name the folder with the verifying key');

serveProver({
	gpus: [],
	// Forging needs no witness, but a node that spools the wrong sectors must still fail.
	acceptsVanilla: (vanilla, { number, commR }) =>
		vanilla.readBigUInt64LE() === BigInt(number) && vanilla.toString('hex', 8, 40) === commR,
	async prove(statement, signal, reportProgress) {
		const [file] = parameterFiles([statement.proofType], false);
		if (file === undefined) throw new Error(`unknown proof type ${statement.proofType}`);
		const key = await readFile(join(folder, file.name));
		const [proof] = await Promise.all([
			forgeProof(statement, key, Number(values.seed), signal),
			sleep(Number(values['delay-ms']), undefined, { signal }),
		]);
		if (values.hold !== undefined) await holdWhileExists(values.hold, reportProgress, signal);
		return proof;
	},
});
