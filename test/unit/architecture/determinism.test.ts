import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sources } from './sources.ts';

const TIME =
	/\b(setTimeout|setInterval|setImmediate)\(|node:timers|AbortSignal\.timeout|Date\.now|Temporal\.Now|new Date\(\)|performance\.|hrtime/;
const NETWORK = /(?<![.#\w]|async )fetch\(|from '(node:(https?|http2|dgram)|ws|undici)'|miner-protocols\/listener\.ts/;
const CHANCE = /Math\.random|\brandom(Bytes|Int|UUID|Fill)|getRandomValues/;

/** The files of a node that may bypass its ports, and why. */
const ALLOWED: Readonly<Record<string, string>> = {
	'node/base/control/server.ts': 'a secret',
	'node/base/home/files.ts': 'the name of a temporary file',
	'node/compose/services.ts': 'opens the real ports',
	'node/operations/dashboard/page/poll.ts': 'runs in the browser',
	'node/operations/dashboard/server.ts': 'a secret',
	'node/programs/curio/adapter/server.ts': 'opens a real port',
	'node/programs/lotus-miner/adapter/registration.ts': 'a session id',
	'node/programs/lotus-miner/adapter/rpc-server.ts': 'only a type',
	'node/programs/lotus-miner/adapter/worker.ts': 'a session id',
	'node/setup/discovery/free-port.ts': '`init`, before a node runs',
	'node/setup/rotation/keyring.ts': 'a secret',
};

const bypasses = (code: string): boolean => [TIME, NETWORK, CHANCE].some((pattern) => pattern.test(code));

test('src/node gets time, connections and random choices through its ports, so that a seed repeats', () => {
	const found = [...sources].filter(([file, code]) => file.startsWith('node/') && bypasses(code));
	assert.deepEqual(found.map(([file]) => file).sort(), Object.keys(ALLOWED));
});

test('the check tells a global from a port', () => {
	for (const code of ['await fetch(url)', 'AbortSignal.timeout(5)', 'setTimeout(run, 5)', 'randomInt(3)'])
		assert.ok(bypasses(code), code);
	for (const code of ['http.fetch(url)', 'async fetch(signal) {', 'random.bytes(3)', 'clock.after(5, run)'])
		assert.ok(!bypasses(code), code);
});
