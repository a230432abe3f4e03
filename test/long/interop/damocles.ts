/** Drives the worker-prover client and `poster-node ext-prover`. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { CLI_MAIN } from '../../support/cli.ts';
import { extProverTask } from '../../support/programs/damocles/manager.ts';
import { eventually, type InteropMesh, statement } from './mesh.ts';
import type { Tally } from './tally.ts';

/** `ask` returns a `WindowPoStOutput`. */
async function windowSteps(mesh: InteropMesh, tally: Tally, ask) {
	await tally.step('several partitions, unsorted and with a substitute sector', async () => {
		const wanted = statement('window', 0, 3, 6, ...(mesh.short ? [] : [7, 9]));
		const sectors = [...wanted.sectors.toReversed(), wanted.sectors[0]];
		const { proofs, faults } = await mesh.withKill(() => ask({ ...wanted, sectors }));
		assert.deepEqual([proofs.length, faults], [1, []]);
		await tally.proof(wanted, Buffer.from(proofs[0], 'base64'));
	});
	if (mesh.short) return;
	await tally.step('a missing sector is a fault', async () => {
		assert.deepEqual(await ask(statement('window', 1, 999)), { proofs: [], faults: [999] });
	});
}

export function damoclesWorker(mesh: InteropMesh, tally: Tally) {
	return windowSteps(mesh, tally, async (wanted) => {
		const job = mesh.manager.add(wanted);
		await eventually('the job is finished', () => job.state === 'finished');
		assert.equal(job.error, '');
		return job.output;
	});
}

/** Starts an ext-prover as pkg/extproc/extproc.go does. The result sends one request at a time. */
export async function openExtProver(stage: string, home: string, stack, stderr: 'inherit' | number) {
	const args = [CLI_MAIN, 'ext-prover', stage, '--home', home];
	const child = stack.use(spawn(process.execPath, args, { stdio: ['pipe', 'pipe', stderr] }));
	const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
	assert.equal((await lines.next()).value, `${stage} processor ready`);
	let id = 0;
	return async (wanted) => {
		child.stdin.write(`${JSON.stringify({ id: ++id, task: extProverTask(wanted) })}\n`);
		const response = JSON.parse((await lines.next()).value);
		assert.equal(response.id, id);
		if (response.err_msg !== null) throw new Error(response.err_msg);
		return response.output;
	};
}

export async function damoclesExtProver(mesh: InteropMesh, tally: Tally) {
	using stack = new DisposableStack();
	const open = (stage: string) => openExtProver(stage, mesh.gateway.home.paths.root, stack, 'inherit');
	const askWindow = await open('window_post');
	await tally.step('an unknown miner is refused', () =>
		assert.rejects(askWindow({ ...statement('window', 1), miner: 7 }), /request-unknown-miner/),
	);
	await windowSteps(mesh, tally, askWindow);
	if (mesh.short) return;
	await tally.step('a WinningPoSt', async () => {
		const askWinning = await open('winning_post');
		const wanted = statement('winning', 2);
		const { proofs } = await mesh.inTime(() => askWinning(wanted));
		await tally.proof(wanted, Buffer.from(proofs[0]));
	});
}
