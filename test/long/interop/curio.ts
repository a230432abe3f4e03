/** Plays Curio: sends ready vanilla proofs to the cuzk server. */
import assert from 'node:assert/strict';
import { callProve, proveRequest } from '../../support/programs/curio/cuzk-client.ts';
import { type InteropMesh, statement } from './mesh.ts';
import type { Tally } from './tally.ts';

export async function curio(mesh: InteropMesh, tally: Tally): Promise<void> {
	const prove = async (wanted, change = {}) =>
		callProve(`127.0.0.1:${mesh.ports.curio}`, proveRequest(wanted, await mesh.vanilla(wanted), change));

	await tally.step('PoRep, an unknown miner and a corrupt vanilla proof are refused', async () => {
		const wanted = statement('window', 0, 1);
		await assert.rejects(prove(wanted, { proofKind: 1 }), /POREP_SEAL_COMMIT is not supported/);
		await assert.rejects(prove(wanted, { minerId: 7 }), /request-unknown-miner/);
		const vanillaProofs = await mesh.vanilla(wanted);
		vanillaProofs[1][200] ^= 1;
		await assert.rejects(prove(wanted, { vanillaProofs }), /does not verify for sector 1 /);
	});
	await tally.step('two equal WindowPoSt calls share one proof', async () => {
		const wanted = statement('window', 2, 7);
		const [first, second] = await mesh.withKill(() => Promise.all([prove(wanted), prove(wanted)]));
		assert.deepEqual(first, second);
		await tally.proof(wanted, first);
	});
	if (mesh.short) return;
	await tally.step('WinningPoSt', async () => {
		const wanted = statement('winning', 3);
		await tally.proof(wanted, await mesh.inTime(() => prove(wanted)));
	});
}
