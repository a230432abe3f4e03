/** An HTTP or SOCKS proxy that leads every tunnel to one server, whatever host it names. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect, createServer as createTcpServer } from 'node:net';
import { pipeline } from 'node:stream';

/** `hosts` lists what the clients asked for. The proxy answers a plain HTTP request itself. */
export async function startProxy(t, target, scheme = 'http') {
	const hosts = [];
	const tunnel = (host, socket, accepted) => {
		hosts.push(host);
		socket.write(accepted);
		t.after(() => socket.destroy());
		pipeline(socket, connect(target), socket, () => undefined);
	};
	// RFC 1928: no authentication, and then a request with the name's length in its fifth byte.
	const serveSocks = async (socket) => {
		await once(socket, 'data');
		socket.write(Buffer.from([5, 0]));
		const [request] = await once(socket, 'data');
		tunnel(String(request.subarray(5, 5 + request[4])), socket, Buffer.from([5, 0, 0, 1, 0, 0, 0, 0, 0, 0]));
	};
	const servePlain = (request, response) => {
		hosts.push(request.headers.host);
		response.end('parameters');
	};
	const proxy = scheme === 'http' ? createServer(servePlain) : createTcpServer((socket) => void serveSocks(socket));
	proxy.on('connect', (request, socket) => tunnel(request.url, socket, 'HTTP/1.1 200 OK\r\n\r\n'));
	await once(proxy.listen(0, '127.0.0.1'), 'listening');
	t.after(() => proxy.close());
	return { hosts, address: `127.0.0.1:${proxy.address().port}` };
}
