/** Replays the exchanges with a real Forest over a socket. A real Lotus on the same chain gives the expected results. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { messageFromJson, signedMessageFromJson } from '../../../../src/codec/chain/lotus-json.ts';
import { headChangesFromJson } from '../../../../src/codec/chain/lotus-json-state.ts';
import { Bitfield } from '../../../../src/domain/bitfield.ts';
import { LotusChain } from '../../../../src/io/chain/lotus-chain.ts';
import { actorRefusal, isLostRace } from '../../../../src/io/chain/rpc/actor-refusal.ts';
import { memoryLog } from '../../../support/memory-log.ts';
import { memoryMetrics } from '../../../support/memory-metrics.ts';
import { scriptedNode } from '../../../support/scripted-node.ts';
import { systemClock } from '../../../support/system-clock.ts';
import { readRecordings, recording } from '../../../vectors/lotus-rpc.ts';

const recordings = readRecordings('forest-rpc');
const paramsOf = (number: string) => recording(number, recordings).request.params;
const keyOf = (json) => json.map((cid) => cid['/']);
const AT = keyOf(paramsOf('002')[0]);

/**
 * Gives `call` the adapter and the first recording's parameters. The adapter must send exactly the recorded requests,
 * so it must not repeat one. Returns the result or the error.
 */
async function replay(numbers: string, call, field = 'response') {
	const exchanges = numbers.split(' ').map((number) => recording(number, recordings));
	const node = await scriptedNode({
		call() {
			const exchange = exchanges[node.requests.length - 1] ?? exchanges[0];
			return { status: exchange.http_status, body: exchange[field].raw ?? exchange[field] };
		},
	});
	const components = { clock: systemClock, log: memoryLog(), metrics: memoryMetrics() };
	const chain = new LotusChain(components, { endpoints: [{ url: node.url, token: 'x' }] });
	const outcome = await call(chain, ...exchanges[0].request.params).catch((error) => error);
	await Promise.all([chain.close(), node.close()]);
	assert.deepEqual(
		node.requests.map(({ method, params }) => [`Filecoin.${method}`, params]),
		exchanges.map(({ request }) => [request.method, request.params]),
	);
	return outcome;
}

const search = (chain, from, cid, lookback) => chain.searchMessage(cid['/'], keyOf(from), lookback);
const estimate = (chain, message, { MaxFee }) => chain.estimateGas(messageFromJson(message), BigInt(MaxFee), AT);
const push = (chain, signed) => chain.push(signedMessageFromJson(signed));

test("Forest: each read gives the same result as Lotus's answer", async () => {
	for (const [numbers, call] of Object.entries({
		'001': (chain) => chain.networkName(),
		'002': (chain) => chain.networkVersion(AT),
		'003': (chain) => chain.permissions(),
		'004': (chain, height) => chain.tipSetByHeight(height, AT),
		'005': (chain) => chain.provingDeadline(1000, AT),
		'006': (chain) => chain.deadlines(1000, AT),
		'007': (chain, _miner, deadline) => chain.partitions(1000, deadline, AT),
		'008': (chain, _miner, deadline) => chain.partitions(1000, deadline, AT),
		'009': (chain, _miner, deadline) => chain.partitions(1001, deadline, AT),
		'010': (chain) => chain.sectors(1000, Bitfield.of([0, 3]), AT),
		'011': (chain, _miner, sector) => chain.terminationEpoch(1001, sector, AT),
		'012': (chain) => chain.minerInfo(1000, AT),
		'013': (chain) => chain.availableBalance(1000, AT),
		'014': (chain) => chain.qualityAdjustedPower(1000, AT),
		'015': (chain) => chain.minerHead(1000, AT),
		'016': (chain, cid) => chain.readBlock(cid['/']),
		'017': (chain, id) => chain.accountKey(id, AT),
		'018': (chain, address) => chain.lookupId(address, AT),
		'019': (chain, _miner, height, parent) => chain.miningBase(1000, height, keyOf(parent)),
		'020': (chain, _tag, height) => chain.postRandomness(1000, height, AT),
		'021': (chain, _tag, height) => chain.commitRandomness(height, AT),
		'022': (chain, address) => chain.nextNonce(address),
		'023': (chain, key) => chain.includedProofs(1000, keyOf(key)),
		'024 025': search,
		'028': search,
		'029': search,
	})) {
		const result = await replay(numbers, call);
		assert.ok(!(result instanceof Error), result);
		assert.deepEqual(result, await replay(numbers, call, 'lotus_response'), numbers);
	}
});

test('Forest: it is recognized, and its head changes are read', async () => {
	const program = (chain) => chain.version().then(({ blockDelaySeconds }) => [chain.program, blockDelaySeconds]);
	assert.deepEqual(await replay('000', program), ['forest', 4]);
	const [, , ...changes] = recording('046', recordings).frames.map(({ frame }) => frame.params?.[1]);
	assert.deepEqual(
		changes.flatMap((list) => headChangesFromJson(list)).map(({ type }) => type),
		['current', 'apply'],
	);
});

test('Forest: a search returns the CID of the replacement that landed, although Forest repeats the requested CID', async () => {
	assert.deepEqual(await replay('026 027', search), await replay('026', search, 'lotus_response'));
});

test('Forest: an error about an unknown or unsuitable actor is an answer, so the call is not repeated', async () => {
	for (const [number, call] of Object.entries({
		'030': (chain, address) => chain.actor(address, AT),
		'031': (chain) => chain.minerInfo(9999, AT),
		'032': (chain, multisig) => chain.accountKey(multisig, AT),
		'033': (chain, address) => chain.lookupId(address, AT),
		'034': (chain, address) => chain.nextNonce(address),
	}))
		assert.equal((await replay(number, call)).code, 'chain-rpc', number);
});

test("Forest: gas is estimated, and a refusal has the actor's reason", async () => {
	assert.equal(await replay('035', (chain, _blocks, sender) => chain.marketPremium(sender, AT)), 199_078n);
	assert.equal((await replay('036', estimate)).gasLimit, (await replay('036', estimate, 'lotus_response')).gasLimit);
	const { reason } = actorRefusal(await replay('037', estimate, 'lotus_response'));
	assert.deepEqual(actorRefusal(await replay('037', estimate)), { exit: 16, reason });
});

test('Forest: duplicates, low premiums, missing funds and used nonces are told apart', async () => {
	const [signed] = paramsOf('039');
	assert.deepEqual(await replay('038', (chain) => chain.pending([signed.Message.From])), [
		signedMessageFromJson(signed),
	]);
	for (const number of ['039', '040']) assert.match(await replay(number, push), /^bafy/);
	assert.equal((await replay('041', push)).code, 'chain-outbid');
	assert.equal(isLostRace(await replay('042', push)), false);
	assert.equal(isLostRace(await replay('043', push)), true);
});

test('Forest: a weak and an invalid token are recognized', async () => {
	assert.match((await replay('044', (chain, address) => chain.walletHas(address))).advice, /--perm write/);
	assert.equal((await replay('045', (chain) => chain.head())).code, 'chain-permission');
});
