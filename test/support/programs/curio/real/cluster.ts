/**
 * A Curio cluster on loopback sockets. It follows Curio's source at commit e0294b0f, and shares no code with our client
 * of Curio. It has no clock: the test decides when it proves, and when a machine or the database stops.
 */
import { createHmac } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import type { DevnetClient } from '../../../../../src/cli/demo/devnet-client.ts';
import { freePort } from '../../../free-port.ts';
import { CurioDatabase } from '../database.ts';
import { CurioMachine, type MachineOptions } from './machine.ts';
import { RealSite } from './site.ts';
import { CurioWallet } from './wallet.ts';

export interface CurioOptions {
	readonly miners: readonly number[];
	readonly machines: readonly MachineOptions[];
	/** Curio's full node. A cluster without one only serves its API. */
	readonly chain?: DevnetClient;
}

export async function startCurio(t: Pick<TestContext, 'after'>, options: CurioOptions) {
	const { miners, chain } = options;
	const folder = await mkdtemp(join(tmpdir(), 'poster-curio-'));
	const database = new CurioDatabase();
	const { secret } = database;
	const machines: CurioMachine[] = [];
	t.after(async () => {
		for (const machine of machines) await machine.kill();
		await rm(folder, { recursive: true });
	});
	for (const settings of options.machines) {
		const id = machines.length + 1;
		const place = { port: await freePort(), folder: join(folder, `curio-${id}`), database, miners };
		const machine = new CurioMachine(place, settings);
		machines.push(machine);
		await machine.start();
	}
	const layerFile = join(folder, 'base.toml');
	await writeFile(layerFile, baseLayer(options, secret));
	const wallet = chain && new CurioWallet(chain, miners);

	return {
		machines,
		database,
		/** `StorageRPCSecret`, decoded. */
		secret,
		/** The saved output of `curio config get base`. */
		layerFile,
		token: (...allow: string[]): string => signToken(secret, allow),
		wallet,
		/** Undefined without a full node. */
		site: chain && new RealSite(wallet, machines, folder, chain.started.testParameters),
	};
}

/** As `StorageAuth` in deps/deps.go does. */
function signToken(secret: Buffer, allow: readonly string[]): string {
	const parts = [{ alg: 'HS256', typ: 'JWT' }, { Allow: allow }];
	const signed = parts.map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');
	return `${signed}.${createHmac('sha256', secret).update(signed).digest('base64url')}`;
}

/** The guided setup comments out every default (cmd/curio/guidedsetup). No layer names the machines of the cluster. */
function baseLayer({ miners, chain }: CurioOptions, secret: Buffer): string {
	const fullNodes = chain ? [`${chain.token}:/ip4/127.0.0.1/tcp/${new URL(chain.started.url).port}/http`] : [];
	return `[Subsystems]
  #EnableWindowPost = false

[Fees]
  #MaxWindowPoStGasFee = "5 FIL"
  #MaximizeFeeCap = true

[[Addresses]]
  #PreCommitControl = []
  #DisableWorkerFallback = false
  MinerAddresses = ${JSON.stringify(miners.map((miner) => `t0${miner}`))}

[Apis]
  ChainApiInfo = ${JSON.stringify(fullNodes)}
  StorageRPCSecret = "${secret.toString('base64')}"

[Alerting]
  #MinimumWalletBalance = "5 FIL"
`;
}
