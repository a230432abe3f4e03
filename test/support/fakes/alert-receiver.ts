/** An HTTP server that records requests. `/status/N` answers with that status, and `/hang` never answers. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';

export async function alertReceiver(t) {
	const requests = [];
	const server = createServer((request, response) => {
		void text(request).then((body) => {
			const { method, url, headers } = request;
			requests.push({ method, url, headers, body: JSON.parse(body || 'null') });
			if (url !== '/hang')
				response.writeHead(Number(/^\/status\/(\d+)/.exec(url)?.[1] ?? 200), { location: '/' }).end(url);
		});
	});
	await once(server.listen(0, '127.0.0.1'), 'listening');
	t.after(() => server.close().closeAllConnections());
	return { requests, url: `http://127.0.0.1:${server.address().port}` };
}
