/** A caller without permission cannot make a listener wait for, keep or parse a large request. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { request } from 'node:http';
import { connect } from 'node:http2';
import { Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { serveHttp } from '../../../../src/miner-protocols/http.ts';
import { vanillaRoute } from '../../../../src/miner-protocols/storage/vanilla-route.ts';
import { PROVE_PATH } from '../../../../src/node/programs/curio/adapter/messages.ts';
import { startCurioServer } from '../../../../src/node/programs/curio/adapter/server.ts';
import { LOTUS_LATE_MS } from '../../../../src/node/programs/lotus-miner/adapter/registration.ts';
import { startLotusWorker } from '../../../../src/node/programs/lotus-miner/adapter/worker.ts';
import { adapterPorts } from '../../../support/adapter-ports.ts';
import { fakeLotusMiner, READ_TOKEN } from '../../../support/programs/lotus/api.ts';
import { until } from '../../../support/until.ts';

/** Sends the first 8 KiB of a 1 MiB body. A listener that waits for the rest times out with status 408. */
async function answerToStart(port: number, path: string, token?: string): Promise<string> {
	const headers = { 'content-length': 2 ** 20, ...(token && { authorization: `Bearer ${token}` }) };
	const call = request({ host: '127.0.0.1', port, path, method: 'POST', headers, agent: false });
	call.write('['.repeat(8192));
	const [response] = await once(call, 'response');
	const answer = `${response.statusCode} ${await text(response)}`;
	call.destroy();
	return answer;
}

test('the Lotus worker refuses a large request without an admin token before its end', async (t) => {
	const miner = await fakeLotusMiner();
	const ports = adapterPorts();
	const options = { miners: [miner.target], kinds: ['window'], listen: '127.0.0.1:0', name: 'a' };
	const { port, close } = await startLotusWorker(ports, options);
	t.after(async () => {
		const closed = close();
		ports.clock.advance(LOTUS_LATE_MS);
		await closed.then(miner.close);
	});
	assert.match(await answerToStart(port, `/9/window/${crypto.randomUUID()}/rpc/v0`), /^500 .*bigger than/);
	assert.match(await answerToStart(port, '/rpc/v0', READ_TOKEN), /^500 .*bigger than/);
	assert.match(await answerToStart(port, '/rpc/v0', 'wrong'), /^401/);
	assert.match(await answerToStart(port, '/rpc/v0'), /^401/);
	assert.match(await answerToStart(port, '/other'), /^404/);
});

test('the vanilla route refuses a large request before its end', async () => {
	const route = vanillaRoute({ verifiers: [], miners: () => [] });
	await using listener = await serveHttp(adapterPorts().http, 'listen', '127.0.0.1:0', route);
	assert.match(await answerToStart(listener.port, '/remote/vanilla/single', 'wrong'), /^500 .*exceeds/);
});

test('the Curio listener invites a large message only from a listed address', async (t) => {
	const from = t.mock.method(Socket.prototype, '_getpeername', () => ({ address: '198.51.100.9' }));
	await using server = await startCurioServer(adapterPorts(), { listen: '127.0.0.1:0', allow: ['192.0.2.9'] });
	const call = () => {
		const session = connect(`http://${server.address}`);
		const stream = session.request({ ':method': 'POST', ':path': PROVE_PATH, 'content-type': 'application/grpc' });
		return { session, stream: stream.resume() };
	};
	const refused = call();
	const [headers] = await once(refused.stream, 'response');
	assert.equal(headers['grpc-status'], '7');
	await new Promise((resolve) => refused.session.ping(resolve));
	assert.equal(refused.session.state.remoteWindowSize, 65_535, 'the window with which HTTP/2 starts');
	await until('the server has dropped the stream', () => refused.stream.closed);
	refused.session.destroy();

	from.mock.mockImplementation(() => ({ address: '192.0.2.9' }));
	const { session } = call();
	await until('the window has grown', () => session.state.remoteWindowSize > 2 ** 20);
	session.destroy();
});
