/** Drives the Lotus worker and both sides of `/remote/vanilla/single`. */
import assert from 'node:assert/strict';
import { post } from '../../support/fakes/json-server.ts';
import { recordedCall, recording, statementOf } from '../../support/lotus-recordings.ts';
import { ADMIN_TOKEN, callWorker } from '../../support/programs/lotus/api.ts';
import { proofParams } from '../../support/programs/lotus/worker-calls.ts';
import { eventually, type InteropMesh, PROVERS, statement } from './mesh.ts';
import type { Tally } from './tally.ts';

async function proveWindow({ miner }: InteropMesh, tally: Tally, wanted, params = proofParams(wanted)) {
	await eventually('a worker is registered', () => miner.worker('window') !== undefined);
	const { PoStProofs, Skipped } = await callWorker(miner.worker('window').url, 'GenerateWindowPoSt', params);
	assert.deepEqual([PoStProofs.PoStProof, Skipped], [wanted.proofType, null]);
	await tally.proof(wanted, Buffer.from(PoStProofs.ProofBytes, 'base64'));
}

export async function lotusWorker(mesh: InteropMesh, tally: Tally) {
	const { miner } = mesh;
	await tally.step('the recorded WindowPoSt, with a prover killed', () => {
		const call = recordedCall('window-post', 'GenerateWindowPoSt');
		return mesh.withKill(() => proveWindow(mesh, tally, statementOf(call), call.request.json.params));
	});
	if (mesh.short) return;
	await tally.step('the recorded missing sector is skipped', async () => {
		const { request, response } = recordedCall('window-post-missing-sector', 'GenerateWindowPoSt');
		assert.deepEqual(
			await callWorker(miner.worker('window').url, 'GenerateWindowPoSt', request.json.params),
			response.json.result,
		);
	});
	await tally.step('the recorded WinningPoSt', async () => {
		const call = recordedCall('winning-post', 'GenerateWinningPoSt');
		const [{ ProofBytes }] = await mesh.inTime(() =>
			callWorker(miner.worker('winning').url, 'GenerateWinningPoSt', call.request.json.params),
		);
		await tally.proof(statementOf(call), Buffer.from(ProofBytes, 'base64'));
	});
	await tally.step('after the miner restarts', () => {
		miner.restart();
		return proveWindow(mesh, tally, statement('window', 0));
	});
	await tally.step('after the node restarts', async () => {
		const { session } = miner.worker('window');
		await mesh.gateway.kill();
		await mesh.start('gateway');
		await eventually('the old session is removed', () => !miner.workers.has(session));
		await proveWindow(mesh, tally, statement('window', 1, 4));
	});
	await tally.step('without provers the worker disconnects', async () => {
		await Promise.all(PROVERS.map((name) => mesh.nodes.get(name).stop()));
		await eventually('the miner has removed it', () => miner.workers.values().every(({ kind }) => kind !== 'window'));
		await Promise.all(PROVERS.map(mesh.start));
		await proveWindow(mesh, tally, statement('window', 5));
	});
}

export async function remoteVanilla(mesh: InteropMesh, tally: Tally) {
	await tally.step('the recorded requests return the recorded bytes', async () => {
		const exchanges = ['window-post', 'winning-post']
			.flatMap(recording)
			.filter(({ request }) => request.path.startsWith('/remote'));
		for (const { request, response } of exchanges) {
			const answer = await post(`http://127.0.0.1:${mesh.ports.vanilla}${request.path}`, ADMIN_TOKEN, request.json);
			assert.equal(Buffer.from(await answer.bytes()).toString('base64'), response.base64);
			tally.verified++;
		}
	});
	// The control API has no fallback to the miner, so these sectors can come only from the proxy.
	await tally.step('a WindowPoSt from proxy storage', async () => {
		const wanted = statement('window', 8, 9);
		const { proof } = await mesh.withKill(() => mesh.gateway.control.post('/window-post', wanted, 240_000));
		await tally.proof(wanted, Buffer.from(proof, 'base64'));
	});
}
