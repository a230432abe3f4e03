/** Where Venus and Forest differ from Lotus. Each error text is recorded, or taken from the source file named beside it. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { signedMessageFromJson } from '../../../../src/codec/chain/lotus-json.ts';
import { signedMessageCid } from '../../../../src/codec/chain/message.ts';
import { cidText } from '../../../../src/domain/ids.ts';
import { recordedResult } from '../../../support/lotus-replay.ts';
import { failure, type NodeScript, result } from '../../../support/scripted-node.ts';
import { readRecordings, recording } from '../../../vectors/lotus-rpc.ts';
import { openChain, startNodes } from './client.ts';

const ORIGINAL = cidText('bafy2bzacebvc3rdem6dl6mjudhte777iuq44qv5rzk7h6iq2ffjnciuacnpic');
const at = [ORIGINAL];

async function open(t: TestContext, ...scripts: NodeScript[]) {
	const nodes = await startNodes(t, ...scripts);
	return openChain(t, { endpoints: nodes.map(({ url }) => ({ url, token: 'token' })) });
}

const failing = (message: string, code = 1): NodeScript => ({ call: (request) => failure(request, message, code) });
const missing = (request) => failure(request, `method 'Filecoin.${request.method}' not found`, -32601);
/** A full node that has every method, as the checks see it. */
const daemon = (request) => {
	if (request.method === 'ChainHead') return result(request, recordedResult('000'));
	return request.params.length === 0
		? failure(request, 'wrong param count', -32602)
		: result(request, `${'A'.repeat(43)}=`);
};
/** venus `venus-shared/api/permission/permission.go` */
const venusRefusal = (method: string, needed: string) => `missing permission to invoke '${method}'  (need '${needed}')`;

test('calls and subscriptions carry the header that makes a Sophon gateway forward them', async (t) => {
	const seen = Promise.withResolvers();
	const chain = await open(t, {
		call: (request) =>
			request.headers['x-venus-api-namespace'] === 'v1.FullNode'
				? result(request, { Version: 'venus', APIVersion: 1, BlockDelay: 30 })
				: missing(request),
		socket: (_socket, { headers }) => seen.resolve(headers['x-venus-api-namespace']),
	});
	assert.equal((await chain.version()).version, 'venus');
	void chain.heads(t.signal)[Symbol.asyncIterator]().next();
	assert.equal(await seen.promise, 'v1.FullNode');
});

test('a server that lacks a method gets advice', async (t) => {
	await assert.rejects((await open(t, { call: missing })).networkName(), { code: 'chain-rpc', advice: /full node/ });
});

test('a missing permission is recognized in the words of Venus', async (t) => {
	const chain = await open(t, failing(venusRefusal('WalletHas', 'write')));
	await assert.rejects(chain.walletHas('f1'), { code: 'chain-permission', advice: /--perm write/ });
});

test('a weak Venus token is found before a proof needs it, although Venus has no AuthVerify', async (t) => {
	for (const granted of [['read'], ['read', 'write'], ['read', 'write', 'sign']]) {
		const chain = await open(t, {
			call(request) {
				const needed = { WalletHas: 'write', WalletSign: 'sign' }[request.method];
				if (request.method === 'AuthVerify') return missing(request);
				if (needed === undefined || request.params.length === 0) return daemon(request);
				if (!granted.includes(needed)) return failure(request, venusRefusal(request.method, needed));
				return needed === 'write' ? result(request, false) : failure(request, 'ResolveTokeyAddress failed');
			},
		});
		assert.deepEqual(await chain.permissions(), granted);
		for (const needed of ['write', 'sign']) {
			const [check] = chain.checks(needed).values();
			await (granted.includes(needed) ? check() : assert.rejects(check(), { code: 'chain-permission' }));
		}
	}
});

test('a missing method grants no permission', async (t) => {
	await assert.rejects((await open(t, { call: missing })).permissions(), /WalletHas' not found/);
});

test('a method that one full node lacks does not hide why another failed', async (t) => {
	const down = { call: () => ({ status: 502, body: '' }) };
	await assert.rejects((await open(t, down, { call: missing })).networkName(), { code: 'chain-unreachable' });
	await assert.rejects((await open(t, { call: missing }, failing('state is pruned'))).networkName(), /pruned/);
});

test('a full node fails its check if a method is there but does not work', async (t) => {
	for (const [method, text, code] of [
		['StateGetRandomnessFromBeacon', 'loading tipset: ipld: could not find node', 1],
		['StateMinerSectors', 'not in your plan', -32000],
	] as const) {
		const call = (request) => (request.method === method ? failure(request, text, code) : daemon(request));
		const [check] = (await open(t, { call })).checks('read').values();
		await assert.rejects(check(), { code: 'chain-rpc', message: new RegExp(`fails ${method}: ${text}`) });
	}
});

test('a check that has passed costs two calls the next time', async (t) => {
	const methods = [];
	const [check] = (await open(t, { call: (request) => methods.push(request.method) && daemon(request) }))
		.checks('read')
		.values();
	await check();
	methods.length = 0;
	await check();
	assert.deepEqual(methods, ['ChainHead', 'StateGetRandomnessFromBeacon']);
});

test('a message that Venus has never seen is not on chain, but a failed read of it is an error', async (t) => {
	// venus `pkg/chain/message_store.go`
	const search = async (cause: string) =>
		(await open(t, failing(`failed to get secp message ${ORIGINAL}: ${cause}`))).searchMessage(ORIGINAL, at, 10);
	assert.equal(await search(`ipld: could not find ${ORIGINAL}`), undefined);
	await assert.rejects(search('input/output error'), { code: 'chain-rpc' });
});

test("a search asks the full node that found a message for its replacement's CID", async (t) => {
	const [found, strict] = ['026', '027'].map((number) => recording(number, readRecordings('forest-rpc')));
	const forest: NodeScript = { call: ({ params }) => ({ body: (params[3] ? found : strict).response }) };
	const chain = await open(t, failing('state is pruned'), forest);
	const { message } = await chain.searchMessage(found.request.params[1]['/'], at, 10);
	assert.equal(message, found.lotus_response.result.Message['/']);
});

test('duplicates, low premiums and used nonces are told apart for Venus', async (t) => {
	const signed = signedMessageFromJson(recordedResult('162')[0]);
	const pooled = 'failed to add locked: message from f1 with nonce 7 already in mpool';
	for (const [outcome, text] of [
		// venus `pkg/messagepool/messagepool.go`
		[signedMessageCid(signed), `${pooled}: message with nonce already exists`],
		[
			'chain-outbid',
			`${pooled}, increase GasPremium to 2 from 1 to trigger replace by fee: replace by fee has too low GasPremium`,
		],
		['chain-rpc', 'minimum expected nonce is 8: message nonce too low'],
	]) {
		assert.equal(await (await open(t, failing(text))).push(signed).catch(({ code }) => code), outcome, text);
	}
});
