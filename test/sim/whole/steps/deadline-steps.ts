/** Steps and look-ups for tests that follow a deadline from its challenge to its close. */
import assert from 'node:assert/strict';
import { encodeMinerCall } from '../../../../src/codec/chain/miner-params.ts';
import { drawTag } from '../../../../src/devnet/chain/randomness.ts';
import { Bitfield } from '../../../../src/domain/bitfield.ts';
import { PROOF_BYTES } from '../../../../src/domain/proofs/proof.ts';
import type { ControlEvent } from '../../../../src/node/base/runtime/event-hub.ts';
import { commROf, WINDOW_TYPE } from '../fakes/disk.ts';
import type { Machine } from '../machine.ts';
import type { World } from '../world.ts';

/** The epochs of a deadline in the second proving period of a miner without an offset. */
export function epochsOf(deadline: number) {
	const open = (48 + deadline) * 60;
	return { challenge: open - 20, open, close: open + 60 };
}

/** Short epochs, and a start shortly before the challenge of deadline 1. */
export const TIMING = { epochMs: 2_000, startEpoch: epochsOf(1).challenge - 8 };

export const claimsOf = async (machine: Machine) => (await machine.get('/claims')).claims;

export async function alarmsOf(machine: Machine, wanted: string) {
	return (await machine.get('/status')).alarms.filter(({ code }) => code === wanted);
}

export async function incidentsOf(machine: Machine, wanted: string) {
	return (await machine.get('/alerts')).incidents.filter(({ code }) => code === wanted);
}

/** Sums the series of one metric whose labels match. */
export async function metricOf(machine: Machine, name: string, labels = /./): Promise<number> {
	const lines = (await machine.get('/metrics'))
		.split('\n')
		.filter((line) => line.startsWith(name) && labels.test(line));
	return lines.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
}

/** The logged facts of each decision with this name, and the machine that made it. */
export function decisions({ logs }: World, name: string) {
	return logs.filter(({ facts }) => facts.decision === name).map(({ source, facts }) => ({ ...facts, source }));
}

/** Whether any machine has ever raised this alarm. */
export function wasRaised({ logs }: World, code: string, subject?: string): boolean {
	return logs.some(({ facts }) => facts.alarm === code && (subject === undefined || facts.subject === subject));
}

export async function pendingMessages({ chain }: World) {
	return ((await chain.call('Filecoin.MpoolPending', null)) ?? []).map(({ Message }) => Message);
}

/** Skips to the challenge, and waits until `witness` has this many proofs without skipped sectors. */
export async function untilProven(world: World, witness: Machine, deadline: number, count: number): Promise<void> {
	await world.skipTo(epochsOf(deadline).challenge);
	const isProven = (row) => row.kind === 'post' && row.deadline === deadline && row.result?.skipped === 0;
	const hasAll = async () => (await claimsOf(witness)).filter(isProven).length >= count;
	await world.until(`deadline ${deadline} is proven`, hasAll, 60);
}

/** Waits until each partition of the miners' open deadline has a valid proof on chain. */
export async function untilLanded(world: World, miners: readonly number[], deadline: number, last?: number) {
	const { chain } = world;
	const epochs = (last ?? epochsOf(deadline).close) - chain.height;
	await world.until(`deadline ${deadline} lands`, () => miners.every((id) => chain.hasLanded(id, deadline)), epochs);
}

/** Skips past the close. Each of the deadline's partitions must have been accepted, and paid for once. */
export async function assertPaidOnce(world: World, deadline: number, count: number): Promise<void> {
	await world.skipTo(epochsOf(deadline).close + 2);
	const { partitions } = await world.chain.call('Devnet.Stats');
	assert.deepEqual(
		partitions.filter((row) => row.deadline === deadline).map((row) => [row.accepted, row.messages, row.missed]),
		Array.from({ length: count }, () => [1, 1, false]),
	);
}

/** The body of a request to `/window-post`. */
export function windowRequest(miner: number, numbers: readonly number[], randomness: string) {
	const sectors = numbers.map((number) => ({ number, commR: commROf(miner, number) }));
	return { miner, proofType: WINDOW_TYPE, randomness, sectors };
}

/** Submits partition 0 as another system would, and returns the CID. The chain accepts the proof unverified. */
export async function pushPost({ chain }: World, miner: number, deadline: number, From = chain.workerOf(miner)) {
	const commitEpoch = epochsOf(deadline).challenge;
	const { Cids } = await chain.call('Filecoin.ChainHead');
	const ticket = await chain.call(
		'Filecoin.StateGetRandomnessFromTickets',
		drawTag.postCommit,
		commitEpoch,
		null,
		Cids,
	);
	const commit = { commitEpoch, commitRandomness: Buffer.from(ticket, 'base64').toString('hex') };
	const post = { partition: 0, skipped: Bitfield.empty, proofType: WINDOW_TYPE, proof: new Uint8Array(PROOF_BYTES) };
	const { method, params } = encodeMinerCall({ kind: 'submit-post', params: { deadline, ...post, ...commit } });
	const noGas = { Version: 0, Nonce: 0, Value: '0', GasLimit: 0, GasFeeCap: '0', GasPremium: '0' };
	const call = { To: `f0${miner}`, Method: method, Params: Buffer.from(params).toString('base64') };
	return (await chain.call('Filecoin.MpoolPushMessage', { ...noGas, ...call, From }, null)).CID;
}

/** Collects the machine's events, including the decisions that it logs only at debug level. */
export async function listen({ time }: World, machine: Machine): Promise<ControlEvent[]> {
	const events: ControlEvent[] = [];
	const { body } = await time.during(machine.send('GET', '/events', new Uint8Array()));
	const write = (chunk: Uint8Array): void => {
		for (const [, json] of Buffer.from(chunk)
			.toString()
			.matchAll(/^data: (.*)$/gm))
			events.push(JSON.parse(json));
	};
	(body as ReadableStream).pipeTo(new WritableStream({ write })).catch(() => undefined);
	return events;
}
