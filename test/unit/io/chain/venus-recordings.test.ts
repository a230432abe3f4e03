/** Replays the exchanges with a real Venus over a socket, and checks the adapter's requests and decoded results. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { messageFromJson } from '../../../../src/codec/chain/lotus-json.ts';
import { decodeMinerRoots } from '../../../../src/codec/chain/miner-state.ts';
import { Bitfield } from '../../../../src/domain/bitfield.ts';
import { actorId, attoFil, cidText, deadlineIndex, epoch } from '../../../../src/domain/ids.ts';
import { limits } from '../../../../src/domain/limits.ts';
import { LotusChain } from '../../../../src/io/chain/lotus-chain.ts';
import { memoryLog } from '../../../support/memory-log.ts';
import { memoryMetrics } from '../../../support/memory-metrics.ts';
import { scriptedNode } from '../../../support/scripted-node.ts';
import { systemClock } from '../../../support/system-clock.ts';
import { type Recording, readRecordings, recording } from '../../../vectors/lotus-rpc.ts';
import { openChain, startNodes } from './client.ts';

const MINER = actorId(1001);
const AT = [cidText('bafy2bzacea2zglpdbqdcyiaupyvgjloq4jywq3g4fyrrn6y7bpvoiapsdcvj2')];
const WORKER = 'f3qor45r66clmdawxzizgzc5ke3rig7gyp7chx6xfpx5eih367s7gpo6ei25vdrzqw4i3byzc5abent2tf5a7q';
const UNKNOWN = 'f1abjxfbp274xpdqcpuaykwkfb43omjotacm2p3za';

const recordings = readRecordings('venus-rpc');
const venus = (number: string) => recording(number, recordings);
const hexOf = (number: string) => Buffer.from(venus(number).response.result, 'base64').toString('hex');

let answers: Recording[] = [];
const node = await scriptedNode({
	call: ({ id }) => {
		const { http_status: status, content_type: type, response } = answers.shift();
		return { status, type: type ?? undefined, body: response && { ...response, id } };
	},
});
const components = { clock: systemClock, log: memoryLog(), metrics: memoryMetrics() };
// The recorded AuthVerify has this token.
const chain = new LotusChain(components, { endpoints: [{ url: node.url, token: 'x' }] });
after(async () => {
	await chain.close();
	await node.close();
});

/** Answers the call with these recordings, or their numbers. The adapter must send exactly their requests. */
async function replay<T>(call: () => Promise<T>, ...exchanges: (string | Recording)[]): Promise<T> {
	answers = exchanges.map((exchange) => (typeof exchange === 'string' ? venus(exchange) : exchange));
	const expected = answers.map(({ request }) => [request.method, request.params]);
	const before = node.requests.length;
	const result = call();
	await Promise.allSettled([result]);
	assert.deepEqual(
		node.requests.slice(before).map(({ method, params }) => [`Filecoin.${method}`, params]),
		expected,
	);
	return result;
}

/** The recording, for a call that differs in one parameter. */
function withParameter(number: string, index: number, value: unknown): Recording {
	const { request, ...rest } = venus(number);
	return { ...rest, request: { ...request, params: request.params.with(index, value) } };
}

function assertRefused(call: () => Promise<unknown>, number: string): Promise<void> {
	return assert.rejects(replay(call, number), { code: 'chain-rpc', message: venus(number).response.error.message });
}

test('Venus: the block delay comes from the network parameters', async () => {
	const version = { version: '1.20.0', apiVersion: 131_840, blockDelaySeconds: 30 };
	assert.deepEqual(await replay(() => chain.version(), '000', '003'), version);
	assert.equal(await replay(() => chain.networkName(), '001'), 'testing');
	assert.equal(await replay(() => chain.networkVersion(AT), '002'), 28);
});

test('Venus: probes replace AuthVerify, and status 401 is a refused token', async () => {
	assert.deepEqual(await replay(() => chain.permissions(), '033', '034', '035'), ['read', 'write', 'sign']);
	await assert.rejects(
		replay(() => chain.head(), '036'),
		{ code: 'chain-permission' },
	);
});

test('Venus: a tipset, its miners and the mining base are read', async () => {
	assert.deepEqual(await replay(() => chain.tipSetByHeight(epoch(526), AT), '004'), {
		key: ['bafy2bzacecscqkt22zhmvya4jxasnoidmccjkvyb3hxcx3zwdjpnxf4ahh75u'],
		height: 526,
		parents: ['bafy2bzacebkrhyyuo6vcba3mo7nk65ajc7fcjgcxtgopz5uzjqa2m4ykuer5q'],
		parentBaseFee: 100n,
		timestamp: 1_789_340_669,
	});
	assert.deepEqual(await replay(() => chain.blockMiners(epoch(526), AT), '004'), [1000]);
	const base = { minerPower: 491_520n, networkPower: 737_280n, isEligible: true };
	assert.deepEqual(await replay(() => chain.miningBase(MINER, epoch(531), AT), '024'), base);
});

test('Venus: deadlines, partitions and sectors are read', async () => {
	const current = { currentEpoch: 531, periodStart: 154, index: 6, open: 514, close: 574, challenge: 494 };
	assert.partialDeepStrictEqual(await replay(() => chain.provingDeadline(MINER, AT), '005'), current);
	const deadlines = await replay(() => chain.deadlines(MINER, AT), '006');
	assert.deepEqual([deadlines.length, ...deadlines[6].postSubmissions], [48, 0]);
	const [{ all, faulty, recovering, active }] = await replay(
		() => chain.partitions(MINER, deadlineIndex(1), AT),
		'007',
	);
	assert.deepEqual([[...all], [...faulty], [...recovering], [...active]], [[2, 3], [3], [], [2]]);
	assert.deepEqual(await replay(() => chain.partitions(MINER, deadlineIndex(40), AT), '008'), []);
	assert.partialDeepStrictEqual(
		await replay(() => chain.sectors(MINER, Bitfield.of([0, 1]), AT), '010'),
		venus('010').response.result.map(({ SealedCID }, number) => ({
			number,
			sealedCid: SealedCID['/'],
			updated: false,
		})),
	);
});

test("Venus: a miner's addresses, funds, power and state root are read", async () => {
	assert.deepEqual(await replay(() => chain.minerInfo(MINER, AT), '011'), {
		owner: 'f0103',
		worker: 'f0103',
		controlAddresses: [],
		windowPoStProofType: 10,
		sectorSize: 2048,
		partitionSectors: 2,
	});
	assert.equal(await replay(() => chain.availableBalance(MINER, AT), '012'), 39_252_917_815_953_536_728n);
	assert.equal(await replay(() => chain.qualityAdjustedPower(MINER, AT), '013'), 471_040n);
	const { head } = await replay(() => chain.minerHead(MINER, AT), '014');
	assert.equal(decodeMinerRoots(await replay(() => chain.readBlock(head), '020')).schedule, '154,6');
});

test('Venus: actors are resolved, and an unknown one is an RPC error', async () => {
	const actor = { nonce: 0, balance: 61_011_557_867_557_321_246n };
	assert.deepEqual(await replay(() => chain.actor('f01001', AT), '014'), actor);
	assert.equal(await replay(() => chain.lookupId(WORKER, AT), '016'), 'f0103');
	assert.equal(await replay(() => chain.accountKey('f0103', AT), '018'), WORKER);
	assert.equal(await replay(() => chain.nextNonce(WORKER), '028'), 7);
	await assertRefused(() => chain.actor(UNKNOWN, AT), '015');
	await assertRefused(() => chain.lookupId(UNKNOWN, AT), '017');
	await assertRefused(() => chain.accountKey('f080', AT), '019');
	await assertRefused(() => chain.nextNonce(UNKNOWN), '029');
});

test('Venus: randomness is drawn, and only the challenge is masked', async () => {
	const masked = hexOf('021').replace(/fa$/, '3a');
	assert.equal(await replay(() => chain.postRandomness(MINER, epoch(511), AT), '021'), masked);
	assert.equal(await replay(() => chain.commitRandomness(epoch(511), AT), '023'), hexOf('023'));
});

test('Venus: a landed message is found, and an unknown one is not on chain', async () => {
	const [landed, unknown] = ['025', '026'].map((number) => venus(number).request.params[1]['/']);
	const lookup = await replay(() => chain.searchMessage(landed, AT, -1), '025', withParameter('025', 3, false));
	assert.partialDeepStrictEqual(lookup, { message: landed, exitCode: 0, gasUsed: 20_538_254, height: 530 });
	assert.equal(await replay(() => chain.searchMessage(unknown, AT, 20), '026'), undefined);
});

test('Venus: the mpool and gas prices are read, and a failing message is refused', async () => {
	assert.deepEqual(await replay(() => chain.pending([WORKER]), '027'), []);
	assert.equal(await replay(() => chain.marketPremium(WORKER, AT), withParameter('030', 2, limits.postGas)), 100_228n);
	const estimate = (message) => () => chain.estimateGas(messageFromJson(message), attoFil(5n * 10n ** 18n), AT);
	// The adapter writes empty parameters as an empty string. Go reads that like the recorded null.
	const transfer = { ...venus('031').request.params[0], Params: '' };
	const gas = { gasLimit: 817_828, gasFeeCap: 102_900n, gasPremium: 101_846n };
	assert.partialDeepStrictEqual(await replay(estimate(transfer), withParameter('031', 0, transfer)), gas);
	await assertRefused(estimate(venus('032').request.params[0]), '032');
});

test('Venus: the check of a full node takes its answer to a call without parameters as a method that exists', async (t) => {
	const [tipSet, beacon, noParameters] = ['004', '022', '009'].map(venus);
	const [server] = await startNodes(t, {
		call: ({ id, method, params }) => {
			const results = { ChainHead: tipSet, StateNetworkName: venus('001') };
			const { http_status: status, response } = results[method] ?? (params.length > 0 ? beacon : noParameters);
			return { status, body: { ...response, id } };
		},
	});
	const checked = openChain(t, { endpoints: [{ url: server.url }] });
	for (const check of checked.checks('read').values()) await check();
	assert.ok(server.requests.some(({ method }) => method === 'StateMinerPartitions'));
});
