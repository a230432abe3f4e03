/** Lets the real command line talk to a simulated node. Virtual time passes only while the command waits for the node. */
import { EventEmitter, once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { setImmediate } from 'node:timers/promises';
import { type CliResult, cli } from '../../support/cli.ts';
import type { VirtualTime } from './fakes/time.ts';
import type { Machine } from './machine.ts';

/** Each request takes this long, so that a command that polls sees the mesh change. */
const REQUEST_MS = 100;

export async function runCommand(machine: Machine, time: VirtualTime, words: readonly string[]): Promise<CliResult> {
	const { root, control } = machine.home.paths;
	const command = () => cli(...words, ...(words.includes('--home') ? [] : ['--home', root]));
	if (!machine.isRunning) return command();
	const changes = new EventEmitter();
	const open = { requests: 0, streams: 0, hasPosted: false };
	const forward = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
		const left = new AbortController();
		response.once('close', () => left.abort());
		const content = await buffer(request);
		open.requests++;
		changes.emit('change');
		const sent = machine.send(request.method, request.url, content, left.signal);
		const { status, type, body } = await sent.finally(() => open.requests--);
		open.hasPosted ||= request.method === 'POST';
		response.writeHead(status, { 'content-type': type });
		if (!(body instanceof ReadableStream)) return void response.end(body);
		open.streams++;
		changes.emit('change');
		const sink = new WritableStream({ write: (chunk) => void response.write(chunk) });
		await body.pipeTo(sink, { signal: left.signal }).finally(() => open.streams--);
		response.end();
	};
	const server = createServer((request, response) => void forward(request, response).catch(() => response.destroy()));
	await once(server.listen(0, '127.0.0.1'), 'listening');
	const original = readFileSync(control, 'utf8');
	writeFileSync(control, JSON.stringify({ ...JSON.parse(original), url: `http://127.0.0.1:${server.address().port}` }));
	let result: CliResult | undefined;
	const ended = command().then((outcome) => {
		result = outcome;
	});
	while (result === undefined) {
		// A command that has subscribed to events and then asked for something waits for its result.
		const isWaiting = open.requests > 0 || (open.streams > 0 && open.hasPosted);
		if (isWaiting) await time.run(REQUEST_MS).then(() => setImmediate());
		else await Promise.race([ended, once(changes, 'change')]);
	}
	server.close().closeAllConnections();
	if (machine.isRunning) writeFileSync(control, original);
	return result;
}
