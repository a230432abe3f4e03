/** The outcome and the margin of a row are those on chain, whenever this node has learned of them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { claimsOf, epochsOf } from '../../../../../sim/whole/steps/deadline-steps.ts';
import { complete, startHealthy } from '../../../../../sim/whole/steps/monitored.ts';
import { SWEPT, sweep } from '../../../../../support/sweep.ts';

const { challenge, open, close } = epochsOf(1);
const minersIn = (mode) => [{ id: 1000, mode, deadlines: { 1: [1, 2] } }];

/** The height of the tipset with the proof. The simulated chain has executed it as soon as it is mined. */
async function landing(world) {
	await world.until('the proof', () => world.chain.hasLanded(1000, 1));
	return world.chain.height;
}

const rowWithMargin = (world) =>
	world.until('the margin', async () =>
		(await world.machine('main').get('/history')).rows.find((row) => row.includedAt),
	);

for (const returnEpoch of sweep(1, [close + 1, close - 2, close + 12])) {
	test(
		`a node that is cut off from the chain until ${returnEpoch - close} reports the real margin`,
		SWEPT,
		async () => {
			const main = { ...complete('main'), hasRecord: true };
			using world = await startHealthy([main], { caller: 'lotus', miners: minersIn('shadow') });
			await world.warpTo(challenge);
			await world.runTo(open - 3);
			const reconnect = world.firewall(world.machine('main'), world.chain.fullNodes[0]);
			const includedAt = await landing(world);
			await world.runTo(returnEpoch);
			reconnect();
			const isCalledMissed = async () => {
				const { incidents } = await world.machine('main').get('/alerts');
				const claims = await claimsOf(world.machine('main'));
				return (
					incidents.find(({ summary }) => /was missed/.test(summary)) ?? claims.find(({ phase }) => phase === 'missed')
				);
			};
			assert.equal(await world.find(isCalledMissed, 12), undefined);
			assert.partialDeepStrictEqual(await rowWithMargin(world), {
				outcome: 'posted',
				marginEpochs: close - includedAt,
			});
			assert.doesNotMatch(world.notifications.map(({ text }) => text).join(), /was missed/);
		},
	);
}

test('our proof counts as landed although the full node finds no receipt for it', async () => {
	using world = await startHealthy([complete('main')], { miners: minersIn('active') });
	world.chain.fullNodes[0].answers.StateSearchMsg = { result: null };
	await world.warpTo(challenge);
	const includedAt = await landing(world);
	const expected = { outcome: 'landed', signer: 'main', includedAt, message: null, fee: null };
	assert.partialDeepStrictEqual(await rowWithMargin(world), expected);
});

test('in standby, a proof without a receipt is no evidence that the miner software sends', async () => {
	using world = await startHealthy([complete('main')], { miners: minersIn('standby') });
	world.chain.fullNodes[0].answers.StateSearchMsg = { result: null };
	await world.warpTo(challenge);
	await landing(world);
	const row = await world.until('the skips from the chain', async () =>
		(await world.machine('main').get('/history')).rows.find(({ postedSkips }) => postedSkips !== undefined),
	);
	assert.partialDeepStrictEqual(row, { outcome: 'posted', marginEpochs: null });
});
