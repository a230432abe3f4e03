/** Runs the adapters' drivers against one mesh. */
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ADMIN_TOKEN, CALLBACK_TOKEN } from '../../support/programs/lotus/api.ts';
import { curio } from './curio.ts';
import { damoclesExtProver, damoclesWorker } from './damocles.ts';
import { lotusWorker, remoteVanilla } from './lotus.ts';
import { startMesh } from './mesh.ts';
import { Tally } from './tally.ts';

const DRIVERS = { lotusWorker, curio, damoclesWorker, damoclesExtProver, remoteVanilla };
export const ADAPTERS = Object.keys(DRIVERS);

/** Keeps the nodes' logs if a step fails. */
export async function runInterop({ short, only = ADAPTERS }, report) {
	const root = await mkdtemp(join(tmpdir(), 'poster-interop-'));
	await using stack = new AsyncDisposableStack();
	let ok = false;
	stack.defer(() => (ok ? rm(root, { recursive: true }) : void process.stderr.write(`Logs: ${root}/logs\n`)));
	const mesh = await startMesh(root, short, stack);
	const totals = {};
	for (const adapter of only) {
		const tally = new Tally(mesh.verifier, (step) => report({ adapter, ...step }));
		await DRIVERS[adapter](mesh, tally).catch((error) => tally.step('setup', () => Promise.reject(error)));
		totals[adapter] = { verified: tally.verified, failed: tally.failed };
	}
	for (const node of mesh.nodes.values()) {
		const log = await readFile(node.process.logFile, 'utf8');
		if ([ADMIN_TOKEN, CALLBACK_TOKEN].some((token) => log.includes(token)))
			throw new Error(`${node.name} logged a token`);
		if (node.died !== undefined) throw new Error(`${node.name} ${node.died}`);
	}
	ok = Object.values(totals).every(({ verified, failed }) => verified > 0 && failed === 0);
	return { ok, totals, kills: mesh.kills };
}
