/** Everything that a provider has before poster-node: a chain, a daemon and a working lotus-miner. And a pager. */
import { mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { alertReceiver } from '../../support/fakes/alert-receiver.ts';
import { ensureNative, ensureParams } from '../../support/native-fixtures.ts';
import { OperatorMachine } from '../../support/operator-machine.ts';
import { BlockProducer } from './block-producer.ts';
import { PrivateChain } from './chain.ts';
import { Judge } from './judge.ts';
import { LotusMiner } from './lotus-miner.ts';
import { LotusPrograms } from './programs.ts';
import { forgedProofs, realProofs } from './winning-post.ts';

export type Site = Awaited<ReturnType<typeof openSite>>;

/** `stack` ends everything that this starts. */
export async function openSite(build: string, folder: string, stack: AsyncDisposableStack) {
	const programs = stack.use(new LotusPrograms(build, folder));
	const hasTestParameters = !(await fetchParameters(programs));
	if (hasTestParameters) programs.parameters = await ensureParams('both');

	const chain = await PrivateChain.start(programs);
	const proveBlock = hasTestParameters ? await forgedProofs(programs) : await realProofs(programs, stack);
	const producer = stack.use(new BlockProducer(chain, proveBlock));
	const miner = await Promise.race([LotusMiner.create(programs), producer.running]);
	const receiver = await alertReceiver({ after: (close) => stack.defer(close) });
	const operator = new OperatorMachine(join(folder, 'operator'), {
		POSTER_NATIVE: await ensureNative(),
		POSTER_PROC: programs.proc,
		LOTUS_PATH: '',
		LOTUS_MINER_PATH: '',
		IPFS_GATEWAY: `${receiver.url}/status/404/`,
	});
	stack.use(operator);
	return { programs, hasTestParameters, chain, producer, miner, receiver, operator, judge: new Judge(chain) };
}

/** Returns false if the build downloads nothing. The chain, lotus-miner and the mesh then share our test parameters. */
async function fetchParameters(programs: LotusPrograms): Promise<boolean> {
	await mkdir(programs.parameters, { recursive: true });
	await programs.type('lotus fetch-params 2KiB');
	return (await readdir(programs.parameters)).some((name) => name.endsWith('.params'));
}
