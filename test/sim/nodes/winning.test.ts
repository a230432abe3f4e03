/** WinningPoSt on a mesh without a chain node: a holder, two warm provers, a prover crash and the rate limit. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { tagProof } from '../../support/fakes/tag-verifier.ts';
import { commROf, WINNING_TYPE } from '../whole/fakes/disk.ts';
import { World } from '../whole/world.ts';

const MINER = 1300;
const PER_EPOCH = 5;
const SECTOR = { number: 0, commR: commROf(MINER, 0) };
const OTHER_COMM_R = commROf(MINER, 1);

const randomnessOf = (byte: number): string => `${byte.toString(16).padStart(2, '0').repeat(31)}1b`;

function requestOf(byte: number, commR = SECTOR.commR) {
	return { miner: MINER, proofType: WINNING_TYPE, randomness: randomnessOf(byte), sector: SECTOR.number, commR };
}

function assertValid(byte: number, proof: string): void {
	assert.deepEqual(Buffer.from(proof, 'base64'), tagProof({ ...requestOf(byte), sectors: [SECTOR] }));
}

test('the mesh computes the WinningPoSt of a block', async (t) => {
	const config = { winning: {} };
	using world = await World.start({
		startEpoch: 0,
		machines: [
			{ name: 'asker', roles: ['bootstrap'], config: { winning: { per_epoch: PER_EPOCH } } },
			{ name: 'holder', roles: ['storage'], disks: { '/disk': { [MINER]: [0, 1] } }, config },
			{ name: 'off', roles: ['storage'], disks: { '/copy': { [MINER]: [0, 1] } } },
			{ name: 'prover-1', roles: ['prover'], config },
			{ name: 'prover-2', roles: ['prover'], config },
		],
		miners: [{ id: MINER, deadlines: { 1: [0, 1] } }],
	});
	const [asker, , off, ...provers] = world.machines;
	const ask = (...what: Parameters<typeof requestOf>) => asker.post('/winning-post', requestOf(...what));
	const made = () => provers.flatMap(({ hardware }) => hardware.proven).filter(({ miner }) => miner === MINER).length;
	await world.epochs(1);

	await t.test('through a node that neither holds the sector nor proves', async () => {
		const { proof, prover } = await ask(1);
		assertValid(1, proof);
		assert.ok(provers.some(({ id }) => id === prover));
	});

	await t.test('an unknown sector is reported without using a prover', async () => {
		const before = made();
		await assert.rejects(ask(2, OTHER_COMM_R), { code: 'winning-no-holder' });
		assert.equal(made(), before);
	});

	await t.test('`blocks` shows each request on every member, and claims no loss without a chain node', async () => {
		await world.until('the rows reach a prover', async () => (await provers[0].get('/blocks')).rows.length === 2, 5);
		const blocks = async (...words) => (await provers[0].cli('blocks', ...words)).stdout;
		assert.match(await blocks('--csv'), /winning-no-holder/);
		const { rows, miners } = JSON.parse(await blocks('--json'));
		const { node, storage, path, outcome } = rows.find(({ error }) => error === null);
		assert.deepEqual([node, storage, path, outcome], ['asker', 'holder', '/disk', 'unknown']);
		assert.deepEqual([miners[0].unknown, miners[0].lost, miners[0].expected], [2, 0, null]);
		assert.match(await blocks(), /unknown .* prover-\d +holder:.*need a chain node/s);
	});

	await t.test('a node without [winning] neither requests nor serves proofs', async () => {
		await assert.rejects(off.post('/winning-post', requestOf(3)), { code: 'winning-off' });
	});

	await t.test('while a prover crashes during the proof', async () => {
		const [fast] = provers;
		fast.hardware.winningMs /= 2;
		world.time.heap.after(fast.hardware.winningMs / 2, () => fast.kill());
		const { proof, prover } = await ask(4);
		assertValid(4, proof);
		assert.equal(prover, provers[1].id);
	});

	await t.test('within its rate limit', async () => {
		await world.epochs(1);
		// Requests for an unknown sector fail, but still count.
		const send = (byte: number) =>
			asker.send('POST', '/winning-post', Buffer.from(JSON.stringify(requestOf(byte, OTHER_COMM_R))));
		const answers = await world.time.during(Promise.all(Array.from({ length: PER_EPOCH + 1 }, (_, i) => send(16 + i))));
		assert.deepEqual(
			answers.map(({ body }) => JSON.parse(Buffer.from(body as Uint8Array).toString()).error.code),
			[...Array.from({ length: PER_EPOCH }, () => 'winning-no-holder'), 'winning-budget'],
		);
	});
});
