/** One of a deadline's three messages is bad, and has the lowest nonce. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { provenPartitions } from '../../../../../src/codec/chain/miner-params.ts';
import { ROLES } from '../../../../../src/domain/roster.ts';
import { range } from '../../../../sim/whole/layout.ts';
import { epochsOf, TIMING, untilLanded } from '../../../../sim/whole/steps/deadline-steps.ts';
import { World } from '../../../../sim/whole/world.ts';
import { SWEPT, sweep } from '../../../../support/sweep.ts';

const MINER = 1000;
const { open } = epochsOf(1);
const LAYOUT = {
	...TIMING,
	startEpoch: open - 4,
	machines: [{ name: 'one', roles: ROLES, disks: { '/disk': { [MINER]: range(6) } } }],
	miners: [{ id: MINER, deadlines: { 1: range(6) }, partitionSectors: 2 }],
};

const isFirstPartition = ({ Params }) => provenPartitions(Buffer.from(Params ?? '', 'base64'), 1).includes(0);

/** Lets `change` answer the calls of one method, given their first parameter and a way to get the proper answer. */
function intercept({ chain }: World, method: string, change): void {
	const { server } = chain.fullNodes[0];
	const answer = server.answer.bind(server);
	server.answer = async (head, read, signal) => {
		const request = JSON.parse(await read());
		const serve = async () => JSON.parse((await answer(head, read, signal)).body);
		if (request.method !== `Filecoin.${method}` || request.params.length === 0) return answer(head, read, signal);
		return { status: 200, body: JSON.stringify({ id: 1, ...(await change(request.params[0], serve)) }) };
	};
}

test("an estimate above a block's gas, as Venus gives it, costs no partition", async () => {
	using world = await World.start(LAYOUT);
	intercept(world, 'GasEstimateMessageGas', async (message, serve) => {
		const { result, error } = await serve();
		return result && isFirstPartition(message) ? { result: { ...result, GasLimit: 11e9 } } : { result, error };
	});
	await untilLanded(world, [MINER], 1, open + 12);
});

test('a proof that is made after a refused message takes its nonce, and is paid for once', async () => {
	// The proofs end ten epochs apart, and the first of them after the deadline has opened.
	using world = await World.create({ ...LAYOUT, proveMs: 10 * TIMING.epochMs });
	world.machine('one').hardware.proveMs = 10 * TIMING.epochMs;
	let refused: string | undefined;
	intercept(world, 'MpoolPush', ({ Message }, serve) => {
		refused ??= Message.Params;
		return Message.Params === refused ? { error: { code: 1, message: 'message too big' } } : serve();
	});
	await world.machine('one').start();
	await world.runTo(open + 50);
	assert.equal([...world.chain.miner(MINER).deadlines[1].posted].length, 2);
	assert.equal((await world.chain.call('Filecoin.StateGetActor', world.chain.senderOf(MINER), [])).Nonce, 2);
});

for (const submitters of sweep(1, [1, 3])) {
	test(
		`a message that the mpool keeps refusing costs only its partition, with ${submitters} submitters`,
		SWEPT,
		async () => {
			const spares = range(submitters - 1).map((index) => ({ name: `spare-${index}`, roles: ['chain', 'submitter'] }));
			using world = await World.start({ ...LAYOUT, machines: [...LAYOUT.machines, ...spares] });
			let isRefusing = true;
			const error = { code: 1, message: 'mpool message too large (70000B): message too big' };
			intercept(world, 'MpoolPush', ({ Message }, serve) =>
				isRefusing && isFirstPartition(Message) ? { error } : serve(),
			);
			await world.runTo(open + 22);
			assert.deepEqual([...world.chain.miner(MINER).deadlines[1].posted], [1, 2]);
			isRefusing = false;
			await untilLanded(world, [MINER], 1, open + 30);
			await world.epochs(2);
			// One healthy proof filled the nonce, and its first message then failed.
			assert.equal((await world.chain.call('Filecoin.StateGetActor', world.chain.senderOf(MINER), [])).Nonce, 4);
		},
	);
}
