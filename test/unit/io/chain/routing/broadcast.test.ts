/** Pushing a message through several full nodes. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { signedMessageFromJson } from '../../../../../src/codec/chain/lotus-json.ts';
import { signedMessageCid } from '../../../../../src/codec/chain/message.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { recordedResult } from '../../../../support/lotus-replay.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { memoryMetrics } from '../../../../support/memory-metrics.ts';
import { failure, result } from '../../../../support/scripted-node.ts';
import { until } from '../../../../support/until.ts';
import { openChain, startNodes } from '../client.ts';

const [json] = recordedResult('162');
const signed = signedMessageFromJson(json);
const cid = signedMessageCid(signed);

const accepts = (request) => result(request, { '/': cid });
const hangs = () => new Promise(() => undefined);
const isDown = () => ({ status: 503, body: '' });
const refuses = (text: string) => (request) => failure(request, text);

/** The test can replace each node's answer to MpoolPush. No timeout expires unless the test advances the clock. */
async function open(t: TestContext, ...answers) {
	const state = { pool: [json], networks: answers.map(() => 'testing') };
	const callOf = (i) => (request) =>
		request.method === 'MpoolPush'
			? answers[i](request)
			: result(request, request.method === 'MpoolPending' ? state.pool : state.networks[i]);
	const nodes = await startNodes(t, ...answers.map((_, i) => ({ call: callOf(i) })));
	const clock = new ManualClock();
	const metrics = memoryMetrics();
	const endpoints = nodes.map(({ url }) => ({ url }));
	const chain = openChain(t, { endpoints, network: 'testing' }, { clock, metrics });
	const pushes = () => nodes.map(({ requests }) => requests.filter(({ method }) => method === 'MpoolPush').length);
	const failed = (count: number) =>
		until(`${count} calls have failed`, () => metrics.total('poster_chain_call_failures_total') === count);
	// A call sets its timer only when it has its turn.
	const idle = () => new Promise(setImmediate).then(() => until('no call runs', () => clock.timers === 0));
	const afterRead = async () => {
		await chain.pending([signed.message.from]);
		await idle();
		return pushes();
	};
	return { chain, clock, endpoints, answers, state, pushes, failed, idle, afterRead };
}

test('a message goes to every full node, and a hung one does not delay the result', async (t) => {
	for (const answers of [
		[accepts, hangs, accepts],
		[hangs, isDown, accepts],
	]) {
		const { chain, pushes } = await open(t, ...answers);
		assert.equal(await chain.push(signed), cid);
		await until('all have received it', () => pushes().every((count) => count > 0));
	}
});

test('a full node on another network receives no message', async (t) => {
	const { chain, state, pushes, idle } = await open(t, accepts, accepts);
	state.networks[1] = 'mainnet';
	await chain.push(signed);
	await idle();
	assert.deepEqual(pushes(), [1, 0]);
});

test("the followed node's refusal wins, and any refusal wins over an outage", async (t) => {
	const late = (answer) => (request) =>
		until('the other has answered', () => opened.pushes()[1] === 1).then(() => answer(request));
	let opened = await open(t, late(refuses('nonce too low')), refuses('not enough funds'));
	await assert.rejects(opened.chain.push(signed), { code: 'chain-rpc', message: 'nonce too low' });
	opened = await open(t, isDown, refuses('not enough funds'));
	await assert.rejects(opened.chain.push(signed), { code: 'chain-rpc', message: 'not enough funds' });
});

test('a refusal waits only briefly for a hung full node', async (t) => {
	const { chain, clock, failed } = await open(t, refuses('not enough funds'), hangs);
	const refused = assert.rejects(chain.push(signed), { message: 'not enough funds' });
	await failed(1);
	clock.advance(limits.chainOthersMs);
	await refused;
});

test('a message that is outbid on the followed node is reported, even if a faster fallback has it', async (t) => {
	const outbid = refuses('replace by fee has too low GasPremium');
	const { chain, answers, idle } = await open(t, outbid, accepts);
	await chain.push(signed).catch(() => undefined);
	await idle();
	answers[0] = hangs;
	await assert.rejects(chain.push(signed), { code: 'chain-outbid' });
	assert.equal(await (await open(t, accepts, outbid)).chain.push(signed), cid);
});

test('a fallback that missed a message gets it later, while the message is pending', async (t) => {
	const { chain, answers, state, idle, afterRead } = await open(t, accepts, refuses('not enough funds'));
	assert.deepEqual(await afterRead(), [0, 0], 'a message that this node never pushed is left alone');
	await chain.push(signed);
	await idle();
	assert.deepEqual(await afterRead(), [1, 2]);
	state.pool = [];
	assert.deepEqual(await afterRead(), [1, 2]);
	[state.pool, answers[1]] = [[json], accepts];
	assert.deepEqual(await afterRead(), [1, 3]);
	assert.deepEqual(await afterRead(), [1, 3]);
});

test('a full node that a reload adds gets each pending message once', async (t) => {
	const { chain, endpoints, afterRead } = await open(t, accepts, accepts);
	chain.replaceEndpoints(endpoints.slice(0, 1));
	await chain.push(signed);
	assert.deepEqual(await afterRead(), [1, 0]);
	chain.replaceEndpoints(endpoints);
	assert.deepEqual(await afterRead(), [1, 1]);
	assert.deepEqual(await afterRead(), [1, 1]);
});
