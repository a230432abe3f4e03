/** A proxy for the embedded chain that fills its mpool with other senders' messages, and counts the bytes of its replies. */
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { pipeline } from 'node:stream';
import { text } from 'node:stream/consumers';

/** About 1 kB of JSON, as on mainnet. */
function pendingMessage(Nonce: number) {
	const CID = { '/': `bafy2bzace${'a'.repeat(52)}` };
	const gas = { GasLimit: 50_000_000, GasFeeCap: '1000000000', GasPremium: '100000' };
	const call = { To: 'f099999', From: `f3${'a'.repeat(84)}`, Value: '0', Method: 28, Params: 'A'.repeat(400) };
	return { Message: { Version: 0, Nonce, ...call, ...gas, CID }, Signature: { Type: 2, Data: 'A'.repeat(128) }, CID };
}

export async function startBusyMpool(chainUrl: string, messages: number) {
	const target = new URL(chainUrl);
	const others = Array.from({ length: messages }, (_, nonce) => JSON.stringify(pendingMessage(nonce)));
	const filled = ({ id, result }): string =>
		`{"jsonrpc":"2.0","id":${id},"result":[${(result ?? []).map((one) => JSON.stringify(one)).concat(others)}]}`;
	let bytes = 0;
	const server = createServer((incoming, response) => {
		const forward = async (): Promise<void> => {
			const call = await text(incoming);
			const [reply] = await once(request(target, { method: 'POST', headers: incoming.headers }).end(call), 'response');
			const answer = await text(reply);
			const body = call.includes('MpoolPending') && answer.includes('"result"') ? filled(JSON.parse(answer)) : answer;
			bytes += body.length;
			response.writeHead(reply.statusCode, { 'content-type': 'application/json' }).end(body);
		};
		forward().catch(() => response.destroy());
	});
	server.on('upgrade', ({ url, headers }, socket) => {
		const upstream = connect(Number(target.port), target.hostname);
		const lines = Object.entries(headers).map(([name, value]) => `${name}: ${String(value)}\r\n`);
		upstream.write(`GET ${url} HTTP/1.1\r\n${lines.join('')}\r\n`);
		upstream.on('data', ({ length }) => (bytes += length));
		pipeline(socket, upstream, socket, () => undefined);
	});
	await once(server.listen(0, '127.0.0.1').unref(), 'listening');
	return { url: `ws://127.0.0.1:${(server.address() as AddressInfo).port}${target.pathname}`, bytes: () => bytes };
}
