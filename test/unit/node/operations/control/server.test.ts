import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, readFile, stat } from 'node:fs/promises';
import { get } from 'node:http';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { actorId, deadlineIndex, nodeId } from '../../../../../src/domain/ids.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { Ed25519Identity } from '../../../../../src/io/identity/ed25519.ts';
import { CONTROL_IDLE_MS } from '../../../../../src/miner-protocols/listener.ts';
import { CONTROL_QUEUED_EVENTS, CONTROL_STREAMS } from '../../../../../src/node/base/control/events.ts';
import { withoutPeer } from '../../../../../src/node/base/membership/roster-changes.ts';
import { signRoster } from '../../../../../src/node/base/membership/roster-file.ts';
import type { ClaimsReport, StatusReport } from '../../../../../src/node/operations/control/api.ts';
import { CLAIMS_SHOWN_EPOCHS } from '../../../../../src/node/operations/control/views.ts';
import { FakeControlSource, serveFakeControl } from '../../../../support/fakes/control-source.ts';
import { memoryLog } from '../../../../support/memory-log.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';
import { until } from '../../../../support/until.ts';
import { holder, item, result, self, submission, view } from '../../../../support/views.ts';

const root = temporaryFolder('poster-control-');
let files = 0;

const operator = Ed25519Identity.generate();
const peer = { id: operator.id, name: 'a', site: 's', weight: 1, slots: 1, roles: ['prover'] as const, miners: [] };
const roster = signRoster({ network: 'testing', version: 2, miners: [], peers: [peer] }, operator);

async function running(t: TestContext, source = fresh()) {
	const file = join(root, `control-${files++}.json`);
	const log = memoryLog();
	const { url, close } = await serveFakeControl(source, file, { log });
	t.after(close);
	const { token } = JSON.parse(await readFile(file, 'utf8'));
	const call = (path: string, init: RequestInit = {}): Promise<Response> =>
		fetch(`${url}${path}`, { ...init, headers: { authorization: `Bearer ${token}` } });
	return { source, url, file, log, call, close };
}

function fresh(): FakeControlSource {
	return new FakeControlSource(
		view([item({ holders: [holder()] }), item({ result, submission: submission('pending') })]),
		roster,
		operator,
	);
}

async function codeOf(response: Response): Promise<string> {
	return ((await response.json()) as { error: { code: string } }).error.code;
}

test('responses advertise the keep-alive timeout', async (t) => {
	const { call } = await running(t);
	const response = await call('/status');
	await response.text();
	assert.deepEqual([response.status, response.headers.get('keep-alive')], [200, `timeout=${CONTROL_IDLE_MS / 1_000}`]);
});

test("the image's health check passes only for a node that runs and works", async () => {
	const dockerfile = await readFile(join(import.meta.dirname, '../../../../../bootstrap/Dockerfile'), 'utf8');
	const [, command] = /^\tCMD (.*)$/m.exec(dockerfile.replaceAll('| \\\n', '|'));
	const env = { HOME: root, PATH: `${dirname(process.execPath)}:${process.env.PATH}` };
	const check = async () => (await once(spawn('sh', ['-c', command], { env, stdio: 'ignore' }), 'exit'))[0];
	await mkdir(join(root, '.poster-node'));
	const slotsOut = [{ slot: 'gpu0', reason: 'the card is gone' }];
	for (const [change, code] of [
		[{ slotsOut }, 0],
		[{ slotsOut, slots: [] }, 1],
		[{ synced: false }, 1],
		[{ peers: [] }, 1],
	] as const) {
		const source = new FakeControlSource(view([], change), roster, operator);
		const server = await serveFakeControl(source, join(root, '.poster-node/control.json'));
		const exitCode = await check();
		await server.close();
		assert.equal(exitCode, code, JSON.stringify(change));
	}
	assert.equal(await check(), 1);
});

test('only /metrics and /healthz work without the token', async (t) => {
	const { url, source } = await running(t);
	for (const path of [
		'/claims',
		'/status',
		'/roster',
		'/peers',
		'/debug/mesh',
		'/bans',
		'/events',
		'/compute/x',
		'/nothing',
	]) {
		for (const authorization of ['', 'Bearer ', `Bearer ${'0'.repeat(64)}`]) {
			const response = await fetch(`${url}${path}`, { headers: { authorization } });
			assert.equal(response.status, 401, path);
			assert.equal(await codeOf(response), 'control-token');
		}
	}
	assert.equal((await fetch(`${url}/stop`, { method: 'POST' })).status, 401);
	assert.equal(source.stops, 0);
	assert.equal(await (await fetch(`${url}/metrics`)).text(), 'poster_x 1\n');
});

test('a foreign Host header is refused even with the token, which prevents DNS rebinding', async (t) => {
	const { url } = await running(t);
	for (const path of ['/metrics', '/claims']) {
		const [response] = await once(get(`${url}${path}`, { headers: { host: 'evil.example' } }), 'response');
		assert.equal(response.resume().statusCode, 403);
	}
});

test('control.json is private and is removed on close', async (t) => {
	const { url, file, close } = await running(t);
	assert.equal((await stat(file)).mode & 0o777, 0o600);
	const content = JSON.parse(await readFile(file, 'utf8'));
	assert.equal(content.url, url);
	assert.equal(content.pid, process.pid);
	assert.ok(content.token.length >= 64);
	await close();
	await close();
	await assert.rejects(stat(file), { code: 'ENOENT' });
	await assert.rejects(fetch(url));
});

test('a body without a length is read', async (t) => {
	const { call } = await running(t);
	const body = ReadableStream.from([Buffer.from('{"deadline"'), Buffer.from(':5}')]);
	assert.equal((await call('/compute', { method: 'POST', body, duplex: 'half' })).status, 202);
});

test('a port in use is reported', async (t) => {
	const { url } = await running(t);
	const address = url.slice('http://'.length);
	const file = join(root, 'never.json');
	const message = new RegExp(RegExp.escape(address));
	await assert.rejects(serveFakeControl(fresh(), file, { address }), { code: 'port-in-use', message });
	await assert.rejects(stat(file), { code: 'ENOENT' });
});

test('bans are listed by name, and lifted by name or peer id, each once', async (t) => {
	const { source, call } = await running(t);
	const ban = { peer: operator.id, reason: 'garbage', leftMs: 41_000, times: 2 };
	const stranger = {
		peer: nodeId('12D3KooWBXvQwoQpTCQoSU6VVCpJBZjoxVqPmwwNMjFi2GuFNqn8'),
		reason: 'flood-streams',
		leftMs: 1,
		times: 1,
	};
	source.banned = [ban, stranger];
	const { peer, ...rest } = ban;
	assert.deepEqual(await (await call('/bans')).json(), {
		bans: [
			{ id: peer, name: 'a', ...rest },
			{ id: stranger.peer, name: stranger.peer, reason: 'flood-streams', leftMs: 1, times: 1 },
		],
	});
	assert.deepEqual(await (await call('/bans/a', { method: 'DELETE' })).json(), { lifted: operator.id });
	assert.deepEqual(source.banned, [stranger]);
	const again = await call('/bans/a', { method: 'DELETE' });
	assert.equal(again.status, 404);
	assert.equal(await codeOf(again), 'ban-unknown');
	assert.equal((await call(`/bans/${stranger.peer}`, { method: 'DELETE' })).status, 200);
	assert.deepEqual(source.banned, []);
});

test("claims and status reflect the node's view", async (t) => {
	const { call } = await running(t);
	const claims = (await (await call('/claims')).json()) as ClaimsReport;
	assert.deepEqual(
		claims.claims.map(({ miner, phase, leftMs }) => ({ miner, phase, leftMs })),
		[
			{ miner: 'f01000', phase: 'gather', leftMs: 1_200_000 },
			{ miner: 'f01000', phase: 'pending', leftMs: 1_200_000 },
		],
	);
	assert.equal(claims.claims[1]?.result?.prover, 'prover-2');
	const status = (await (await call('/status')).json()) as StatusReport;
	assert.deepEqual([status.name, status.rosterVersion, status.connected, status.members], ['prover-1', 2, 1, 1]);
	assert.equal(((await (await call('/peers')).json()) as { peers: unknown[] }).peers.length, 2);
	assert.equal((await call('/nothing')).status, 404);
});

test('claims omits old deadlines, and other routes build no job views', async (t) => {
	const closed = [1, CLAIMS_SHOWN_EPOCHS, CLAIMS_SHOWN_EPOCHS + 1].map((ago) => item({ epochsLeft: -ago }));
	const { call, source } = await running(t, new FakeControlSource(view([item(), ...closed]), roster, operator));
	const { claims } = (await (await call('/claims')).json()) as ClaimsReport;
	assert.deepEqual(
		claims.map(({ epochsLeft }) => epochsLeft),
		[40, -1, -CLAIMS_SHOWN_EPOCHS],
	);
	await call('/status');
	await call('/peers');
	assert.deepEqual(source.shown, [3, 0, 0]);
});

test('a newer roster is accepted; older, forged and malformed ones are refused', async (t) => {
	const { call, source } = await running(t);
	const post = (bytes: Uint8Array): Promise<Response> => call('/roster', { method: 'POST', body: Buffer.from(bytes) });
	const next = signRoster(withoutPeer(roster.roster, 'a'), operator);
	assert.equal((await post(next.bytes)).status, 200);
	assert.equal(source.roster().hash, next.hash);
	const shown = (await (await call('/roster')).json()) as { file: string; hash: string };
	assert.deepEqual(Buffer.from(shown.file, 'base64'), Buffer.from(next.bytes));
	assert.equal(await codeOf(await post(roster.bytes)), 'roster-older');
	assert.equal(await codeOf(await post(signRoster(next.roster, Ed25519Identity.generate()).bytes)), 'roster-signature');
	assert.equal(await codeOf(await post(Buffer.from('garbage'))), 'roster-bad');
});

test('POST /compute validates its body and passes it on', async (t) => {
	const { call, source } = await running(t);
	const post = (body: string): Promise<Response> => call('/compute', { method: 'POST', body });
	const response = await post('{"deadline":5,"miner":1000,"submit":true}');
	assert.equal(response.status, 202);
	assert.deepEqual(await response.json(), { id: 'run-1' });
	assert.deepEqual(source.asked, [{ deadline: deadlineIndex(5), miner: actorId(1000), submit: true }]);
	for (const body of [
		'',
		'x',
		'[]',
		'{}',
		'{"deadline":-1}',
		'{"deadline":1.5}',
		'{"deadline":"1"}',
		'{"deadline":1,"extra":1}',
		'{"deadline":1e9}',
	]) {
		const refused = await post(body);
		assert.equal(refused.status, 400, body);
		assert.equal(await codeOf(refused), 'control-request');
	}
	assert.equal(await codeOf(await post('{"deadline":48}')), 'compute-deadline');
	assert.equal((await call('/compute/none')).status, 404);
	assert.equal((await call('/compute/none', { method: 'DELETE' })).status, 404);
	assert.equal(source.asked.length, 1);
});

test('an oversized body is refused', async (t) => {
	const { call, source } = await running(t);
	assert.equal((await call('/compute', { method: 'POST', body: 'x'.repeat(limits.controlBodyBytes + 1) })).status, 413);
	assert.equal((await call('/roster', { method: 'POST', body: Buffer.alloc(limits.rosterBytes + 1) })).status, 413);
	const endless = new ReadableStream({ pull: (controller) => controller.enqueue(Buffer.alloc(1024)) });
	const chunked = await call('/compute', { method: 'POST', body: endless, duplex: 'half' }).catch(() => undefined);
	assert.ok(chunked === undefined || chunked.status === 413, 'a body without a length is cut off, or refused');
	assert.deepEqual(source.asked, []);
});

test('an internal error goes to the log and not to the client', async (t) => {
	const { call, source, log } = await running(t);
	source.peers = () => {
		throw new TypeError('inner secret');
	};
	const response = await call('/debug/mesh');
	assert.equal(response.status, 500);
	assert.ok(!(await response.text()).includes('inner secret'));
	assert.equal(log.entries.filter(({ level }) => level === 'error').length, 1);
});

test('events arrive in order, and a client that leaves is unsubscribed', async (t) => {
	const { call, source } = await running(t);
	const leaving = new AbortController();
	const response = await call('/events', { signal: leaving.signal });
	const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
	await until('the reader is there', () => source.listeners === 1);
	for (let i = 0; i < 3; i++) source.emit('decision', { i });
	let text = '';
	while (!text.includes('"i":2')) text += (await reader.read()).value;
	assert.deepEqual(
		[...text.matchAll(/^data: (.*)$/gm)].map((match) => JSON.parse(match[1] as string).facts.i),
		[0, 1, 2],
	);
	leaving.abort();
	await until('the reader is gone', () => source.listeners === 0);
});

test('a stalled event client is disconnected without affecting others', async (t) => {
	const { call, source } = await running(t);
	const slow = await call('/events');
	await until('the reader is there', () => source.listeners === 1);
	const big = 'x'.repeat(1024);
	for (let i = 0; i < CONTROL_QUEUED_EVENTS * 4 && source.listeners > 0; i++) {
		for (let j = 0; j < 64; j++) source.emit('decision', { big });
		await new Promise(setImmediate);
	}
	assert.equal(source.listeners, 0);
	await slow.body?.cancel();
	assert.equal((await call('/events')).status, 200);
});

test('event streams are limited, and closing one frees its slot', async (t) => {
	const { call, source } = await running(t);
	const leaving = new AbortController();
	// Keep references, because fetch cancels the body of a garbage-collected response.
	const open: Response[] = [];
	while (open.length < CONTROL_STREAMS) open.push(await call('/events', { signal: leaving.signal }));
	const refused = await call('/events');
	assert.equal(refused.status, 503);
	assert.equal(await codeOf(refused), 'control-busy');
	leaving.abort();
	for (const response of open) await assert.rejects(response.text());
	await until('the reader is gone', () => source.listeners === 0);
	assert.equal((await call('/events')).status, 200);
});

test('closing the server ends its event streams', async (t) => {
	const { call, source, close } = await running(t);
	const response = await call('/events');
	await until('the reader is there', () => source.listeners === 1);
	await close();
	assert.equal(source.listeners, 0);
	await response.text().catch(() => undefined);
});

test('POST /winning-post validates its body and returns the proof', async (t) => {
	const { call, source } = await running(t);
	const good = { miner: 1000, proofType: 3, randomness: `${'5b'.repeat(31)}1b`, sector: 7, commR: 'ab'.repeat(32) };
	const post = (body: object): Promise<Response> =>
		call('/winning-post', { method: 'POST', body: JSON.stringify(body) });
	const answer = (await (await post(good)).json()) as { proof: string; prover: string };
	assert.deepEqual(Buffer.from(answer.proof, 'base64'), Buffer.alloc(192, 7));
	assert.equal(answer.prover, self);
	for (const change of [
		{ proofType: 13 },
		{ randomness: 'ff'.repeat(32) },
		{ randomness: '5b' },
		{ commR: 'AB'.repeat(32) },
		{ sector: -1 },
		{ more: 1 },
	]) {
		const response = await post({ ...good, ...change });
		assert.deepEqual([response.status, await codeOf(response)], [400, 'control-request'], JSON.stringify(change));
	}
	assert.deepEqual(
		source.blocks.map(({ sectors }) => sectors[0].number),
		[7],
	);
	const unknown = await post({ ...good, miner: 1 });
	assert.deepEqual([unknown.status, await codeOf(unknown)], [409, 'winning-no-holder']);
});

test('POST /stop reaches the node', async (t) => {
	const { call, source } = await running(t);
	assert.equal((await call('/stop', { method: 'POST' })).status, 202);
	assert.equal(source.stops, 1);
});

test('an idle event stream sends a comment at least once a minute, and stops when the client leaves', {
	timeout: 60_000,
}, async (t) => {
	const { call, source } = await running(t);
	const reader = (await call('/events')).body?.pipeThrough(new TextDecoderStream()).getReader();
	assert.ok(reader);
	assert.equal((await reader.read()).value, ': open\n\n');
	for (let minute = 0; minute < 30; minute++) {
		source.clock.advance(60_000);
		assert.match((await reader.read()).value ?? '', /^(: keep-alive\n\n)+$/);
	}
	await reader.cancel();
	await until('the client is unsubscribed', () => source.listeners === 0);
	assert.doesNotThrow(() => source.clock.advance(60_000), 'nothing is written to the closed stream');
});
