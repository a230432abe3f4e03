/**
 * Lets the real command line talk to a simulated node. Virtual time passes only while the node has a request of the
 * command, so the result does not depend on the machine's speed. The command itself reads the real wall clock.
 * A simulated node holds no lock, so `stop --drain` returns as soon as the drain has begun.
 */

import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { type CliResult, residentCliWith } from '../../support/cli.ts';
import type { Machine } from './machine.ts';
import type { World } from './world.ts';

const REQUEST_MS = 20;
/** A command that polls sleeps in real time. So each repeat of a request waits an epoch longer, up to this limit. */
const POLL_MS = 30_000;

/** Where the commands look for the repo of a Lotus daemon. It exists only if a test writes it. */
export const daemonRepoOf = (world: World): string => join(world.folder, 'lotus');

export async function runCommand(machine: Machine, world: World, words: readonly string[]): Promise<CliResult> {
	const { root, control } = machine.home.paths;
	const command = () =>
		residentCliWith(
			{ LOTUS_PATH: daemonRepoOf(world) },
			...words,
			...(words.includes('--home') ? [] : ['--home', root]),
		);
	if (!machine.isRunning) return command();
	const seen: string[] = [];
	const forward = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
		const left = new AbortController();
		response.once('close', () => left.abort());
		const { method, url } = request;
		const content = await buffer(request);
		const key = `${method} ${url} ${content.toString('hex')}`;
		// Every connection starts with /status.
		const repeats = url === '/status' ? 0 : seen.filter((other) => other === key).length;
		seen.push(key);
		await world.time.run(REQUEST_MS + Math.min(repeats * world.layout.epochMs, world.layout.pollMs ?? POLL_MS));
		const { status, type, body } = await world.time.during(machine.send(method, url, content, left.signal));
		response.writeHead(status, { 'content-type': type });
		if (!(body instanceof ReadableStream)) return void response.end(body);
		response.flushHeaders();
		const sink = new WritableStream({ write: (chunk) => void response.write(chunk) });
		const end = (): void => void response.end();
		body.pipeTo(sink, { signal: left.signal }).then(end, end);
	};
	// Only one wait can run the clock, so the requests take turns.
	let queue = Promise.resolve();
	const server = createServer((request, response) => {
		queue = queue.then(() => forward(request, response)).catch(() => void response.destroy());
	});
	await once(server.listen(0, '127.0.0.1'), 'listening');
	const original = readFileSync(control, 'utf8');
	writeFileSync(control, JSON.stringify({ ...JSON.parse(original), url: `http://127.0.0.1:${server.address().port}` }));
	try {
		return await command();
	} finally {
		server.close().closeAllConnections();
		await queue;
		if (machine.isRunning) writeFileSync(control, original);
	}
}
