/**
 * The processes of an interop run, with no chain and no wallet. A gateway runs the adapters and two provers compute real
 * proofs. The gateway reads sectors 0 to 3 from a Damocles store. It fetches the others through the miner's index from
 * a node outside the mesh, which plays a Lotus storage machine.
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { cp, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ClusterNode } from '../../../src/cli/demo/cluster-node.ts';
import { makeMeshHomes } from '../../../src/cli/demo/mesh-homes.ts';
import { ownCommand, Processes } from '../../../src/cli/demo/processes.ts';
import { withoutSender } from '../../../src/domain/roster.ts';
import { NativeVerifier } from '../../../src/io/native/proving/verifier.ts';
import { NativeVanillaSource } from '../../../src/io/native/storage/vanilla-source.ts';
import { freePort } from '../../support/free-port.ts';
import { MINER, STORAGE, sectorsOf } from '../../support/lotus-recordings.ts';
import { ensureNative, ensureParams, nativeChild } from '../../support/native-fixtures.ts';
import { fakeDamoclesManager } from '../../support/programs/damocles/manager.ts';
import { fakeLotusMiner } from '../../support/programs/lotus/api.ts';
import { systemClock } from '../../support/system-clock.ts';
import { until } from '../../support/until.ts';

export type InteropMesh = Awaited<ReturnType<typeof startMesh>>;

export const PROVERS = ['prover-1', 'prover-2'];
const HELD_PROVER = join(import.meta.dirname, '../../support/fakes/held-prover.ts');

export const eventually = (what: string, holds) => until(what, holds, 240_000, 250);

/** A proof to request, with fresh randomness. Sectors 0 to 9 exist. */
export function statement(kind: 'window' | 'winning', ...numbers: number[]) {
	const randomness = `${randomBytes(31).toString('hex')}1b`;
	return { proofType: kind === 'window' ? 10 : 0, miner: MINER, randomness, sectors: sectorsOf(...numbers) };
}

/** The short form has no WinningPoSt and kills only one prover. */
export async function startMesh(root: string, short: boolean, stack: AsyncDisposableStack) {
	const closing = (part) => stack.adopt(part, () => part.close());
	const native = await ensureNative();
	const params = await ensureParams(short ? 'window' : 'both');
	const miner = closing(await fakeLotusMiner());
	const manager = closing(await fakeDamoclesManager());
	const verifier = closing(new NativeVerifier(await nativeChild('verify', '--params', params, '--test-params')));
	const source = closing(new NativeVanillaSource(await nativeChild('vanilla', '--storage', STORAGE), systemClock));
	const processes = closing(new Processes(join(root, 'logs')));
	const ports = { lotus: await freePort(), curio: await freePort(), vanilla: await freePort() };
	miner.machines = [`http://127.0.0.1:${ports.vanilla}/remote`];
	stack.use(setInterval(() => void miner.heartbeat(), 2_000));

	const hold = join(root, 'hold');
	const worker = [
		process.execPath,
		HELD_PROVER,
		hold,
		native,
		'prove',
		'--params',
		params,
		'--test-params',
		'--engine',
		'own',
	];
	// Lotus is offered the WinningPoSt prover however busy this machine is.
	const winning = short ? false : { max_proof_ms: 3_600_000 };
	const homes = await makeHomes(root, { params, worker, ports, manager, winning });
	const nodes = new Map(homes.map(([name, home]) => [name, new ClusterNode(name, home)]));
	stack.defer(() => {
		for (const node of nodes.values()) node.closing();
	});
	const gateway = nodes.get('gateway');
	const start = async (name: string) => {
		const node = nodes.get(name);
		const peers = name.startsWith('prover') ? gateway.addresses.flatMap((address) => ['--bootstrap', address]) : [];
		const command = ownCommand('start', '--json', '--home', node.home.paths.root, ...peers);
		await node.runs(
			await processes.start(name, command, { ...process.env, POSTER_NATIVE: native, MINER_API_INFO: miner.apiInfo }),
		);
	};
	await Promise.all(['gateway', 'machine'].map(start));
	const revive = () => Promise.all(PROVERS.filter((name) => !nodes.get(name).running).map(start));
	await Promise.all([revive(), short ? Promise.resolve() : start('prover-winning')]);
	await eventually('the worker is registered', () => miner.worker('window') !== undefined);

	const mesh = {
		short,
		ports,
		miner,
		manager,
		verifier,
		nodes,
		gateway,
		start,
		kills: 0,
		/** The statement's vanilla proofs, read without the mesh. */
		vanilla: async (wanted) =>
			(await Array.fromAsync(source.generate(wanted, new AbortController().signal)))
				.sort((a, b) => a.sector - b.sector)
				.map(({ proof }) => proof),
		/** Runs a WinningPoSt request. It is repeated if a busy machine or a cold prover misses the time limit of a block. */
		inTime: async (request) => {
			for (let attempt = 1; ; attempt++) {
				await eventually('a WinningPoSt prover is in service', () => miner.worker('winning') !== undefined);
				try {
					return await request();
				} catch (error) {
					if (attempt === 5 || !/winning-(timeout|no-prover|budget)/.test(error.message)) throw error;
					await systemClock.sleep(10_000);
				}
			}
		},
		/** Runs a WindowPoSt request and kills a prover that is working on it. Proofs are withheld until then. */
		withKill: async (request) => {
			if (short && mesh.kills > 0) return request();
			await revive();
			await writeFile(hold, '');
			const answer = request();
			const kill = async () => {
				let victim: { name: string } | undefined;
				await eventually('a prover works on the request', async () => {
					const holders = (await gateway.claims()).claims.flatMap((claim) => (claim.result ? [] : claim.holders));
					victim = holders.find(({ phase }) => /^(synth|prov)/.test(phase));
					return victim !== undefined;
				});
				await nodes.get(victim.name).kill();
				mesh.kills++;
			};
			try {
				await Promise.race([kill(), answer.then(() => assert.fail('the request ended before the kill'))]);
			} finally {
				await rm(hold);
			}
			return answer;
		},
	};
	return mesh;
}

async function makeHomes(root: string, { params, worker, ports, manager, winning }) {
	await cp(STORAGE, join(root, 'store-1'), { recursive: true, filter: (path) => !/s-t01002-[4-9]$/.test(path) });
	await writeFile(join(root, 'sector-manager.cfg'), `[Common]\nScanPersistStores = ["${root}/store-*"]\n`);
	await writeFile(join(root, 'storage.json'), JSON.stringify({ StoragePaths: [{ Path: STORAGE }] }));
	const listen = (port: number) => ({ listen: `127.0.0.1:${port}` });
	const storage = (name: string, config: object) => ({
		name,
		example: 'bootstrap',
		roles: ['bootstrap', 'storage'],
		config,
	});
	const gateway = storage('gateway', {
		network: { listen: [`/ip4/127.0.0.1/tcp/${await freePort()}`] },
		storage: { damocles_config: root, proxy: ['$MINER_API_INFO'] },
		lotus_worker: listen(ports.lotus),
		curio: listen(ports.curio),
		damocles_worker: { managers: [`/ip4/127.0.0.1/tcp/${manager.port}`] },
		winning,
	});
	const provers = PROVERS.map((name) => ({
		name,
		example: 'prover',
		roles: ['prover'],
		slots: 1,
		config: { prover: { slots: [{ kind: 'cpu', worker }] } },
	}));
	// Its slot serves another miner, so it is never killed and warms up only once.
	const winningOnly = { prover: { slots: [{ kind: 'cpu', miners: ['f099'] }] }, winning };
	if (winning) provers.push({ ...provers[0], name: 'prover-winning', config: winningOnly });
	const machine = storage('machine', { storage: { lotus_storage: [root] }, remote_vanilla: listen(ports.vanilla) });
	const found = (members) =>
		makeMeshHomes({
			root: join(root, 'homes'),
			network: 'interop',
			miners: [withoutSender(MINER)],
			config: {
				network: { listen: ['/ip4/127.0.0.1/tcp/0'] },
				proofs: { params: null, test_parameters: params, engine: 'own' },
				native: { nice: 0 },
			},
			members,
		});
	return [...(await found([gateway, ...provers])), ...(await found([machine]))];
}
