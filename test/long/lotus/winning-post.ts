/** The WinningPoSt of the harness's blocks. The daemon verifies each one. */
import assert from 'node:assert/strict';
import { cp, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { parameterFiles } from '../../../src/domain/proofs/parameters.ts';
import type { NativeChild } from '../../../src/io/native/worker/native-child.ts';
import { encodeSectorList } from '../../../src/io/native/worker/sector-list.ts';
import type { PostStatement } from '../../../src/ports/verifier.ts';
import { forgeProof } from '../../support/fakes/trapdoor.ts';
import { nativeChild } from '../../support/native-fixtures.ts';
import { MINER } from './chain.ts';
import type { LotusPrograms } from './programs.ts';

export type ProveBlock = (statement: PostStatement) => Promise<Uint8Array>;

export const WINNING_POST_2KIB = 0;

/** For test parameters. A real proof in every epoch would take half a core from the programs under test. */
export async function forgedProofs({ parameters }: LotusPrograms): Promise<ProveBlock> {
	const [{ name }] = parameterFiles([WINNING_POST_2KIB], false);
	const key = await readFile(join(parameters, name));
	return (statement) => forgeProof(statement, key, 0, new AbortController().signal);
}

/** For the published parameters. Our worker proves from its own copy of the sectors, because a step moves some. */
export async function realProofs(programs: LotusPrograms, stack: AsyncDisposableStack): Promise<ProveBlock> {
	const copy = join(programs.folder, 'block-producer');
	await cp(join(programs.folder, MINER.address), copy, { recursive: true });
	const reader = await nativeChild('vanilla', '--storage', copy);
	stack.defer(() => reader.close());
	const prover = await nativeChild('prove', '--params', programs.parameters, '--engine', 'own');
	stack.defer(() => prover.close());
	const spool = join(copy, 'spool');
	return async ({ proofType, miner, randomness, sectors }) => {
		const job = { proofType, minerId: miner, randomness };
		const list = encodeSectorList(sectors);
		await writeFile(spool, await ask(reader, { type: 'open', ...job }, list));
		return ask(prover, { type: 'prove', ...job, spool, slots: [0], memory: 'resident' }, list);
	};
}

/** Returns the body of the worker's first answer, apart from its reports of progress. */
async function ask(worker: NativeChild, header, body: Uint8Array): Promise<Uint8Array> {
	const answer = Promise.withResolvers();
	const job = await worker.open({
		frame: (frame) => frame.header.type !== 'phase' && answer.resolve(frame),
		lost: answer.reject,
	});
	await job.send(header, body);
	const frame = await answer.promise.finally(job.close);
	assert.ok(frame.body.length > 0, JSON.stringify(frame.header));
	return frame.body;
}
