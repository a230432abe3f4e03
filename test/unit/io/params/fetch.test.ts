import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdir, readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { isPosterError } from '../../../../src/domain/errors.ts';
import type { ParameterFile } from '../../../../src/domain/proofs/parameters.ts';
import { type FetchStep, fetchParameterFile } from '../../../../src/io/params/fetch.ts';
import { folderSource, gatewaySource, type ParameterSource } from '../../../../src/io/params/source.ts';
import type { Clock } from '../../../../src/ports/clock.ts';
import { type Answer, FileServer } from '../../../support/fakes/file-server.ts';
import { type MadeFile, madeKey, madeParameters } from '../../../support/parameter-file.ts';
import { systemClock } from '../../../support/system-clock.ts';
import { temporaryFolder } from '../../../support/temporary-folder.ts';

const root = temporaryFolder('poster-params-');
let folders = 0;

/** A clock without retry delays. */
const hasty: Clock = { ...systemClock, sleep: async () => undefined };
const { signal } = new AbortController();

const made = madeParameters('right');
const lie = madeParameters('other');
/** The correct verifying key, followed by wrong data. */
const lateLie: Buffer = Buffer.concat([made.bytes.subarray(0, 200_000), lie.bytes.subarray(200_000)]);

async function server(t: TestContext, ...answers: Answer[]): Promise<{ server: FileServer; source: ParameterSource }> {
	const serving = new FileServer(made.bytes, answers.length === 0 ? [{}] : answers);
	const source = gatewaySource(await serving.start());
	t.after(() => serving.stop());
	return { server: serving, source };
}

interface Run {
	readonly path: string;
	readonly steps: FetchStep[];
	readonly folder: string;
	fetch(...sources: ParameterSource[]): Promise<string>;
}

async function run(file: ParameterFile = made.entry): Promise<Run> {
	const folder = join(root, `run-${folders++}`);
	await mkdir(folder);
	const path = join(folder, file.name);
	const steps: FetchStep[] = [];
	const onStep = (step: FetchStep): void => void steps.push(step);
	return {
		path,
		steps,
		folder,
		fetch: (...sources) => fetchParameterFile(hasty, file, { path, sources, onStep, signal }),
	};
}

async function arrived({ path, folder }: Run, { bytes, entry }: MadeFile = made): Promise<void> {
	assert.ok((await readFile(path)).equals(bytes), 'the file is the published one');
	assert.deepEqual(await readdir(folder), [entry.name], 'nothing else is left');
}

test('a file is fetched from an IPFS gateway by its CID', async (t) => {
	const { server: serving, source } = await server(t);
	const fetching = await run();
	assert.equal(await fetching.fetch(source), source.name);
	await arrived(fetching);
	assert.deepEqual(serving.paths, ['/ipfs/Qmright']);
	assert.deepEqual(fetching.steps.at(-1), {
		what: 'fetching',
		source: source.name,
		reason: '',
		done: made.bytes.length,
		total: made.bytes.length,
	});
});

test('a broken download resumes at the same offset', async (t) => {
	const { server: serving, source } = await server(t, { dropAfter: 300_000 }, { dropAfter: 200_000 }, {});
	const fetching = await run();
	await fetching.fetch(source);
	await arrived(fetching);
	assert.equal(serving.ranges[0], '');
	const starts = serving.ranges.slice(1).map((range) => Number(/^bytes=(\d+)-$/.exec(range)?.[1]));
	assert.ok(
		starts.every((start, i) => start > (starts[i - 1] ?? 0)),
		`each try begins further: ${starts.join()}`,
	);
});

test('downloaded bytes are kept when a server ignores ranges', async (t) => {
	const { source } = await server(t, { dropAfter: 300_000 }, { ignoresRange: true });
	const fetching = await run();
	await fetching.fetch(source);
	await arrived(fetching);
});

test('a download needs no Content-Length, although our own size is an estimate', async (t) => {
	for (const share of [0.95, 1.05]) {
		const cut = { headers: {}, ignoresRange: true, bytes: made.bytes.subarray(0, 300_000) };
		const { server: serving, source } = await server(t, cut, { headers: {}, ignoresRange: true });
		const fetching = await run({ ...made.entry, bytes: Math.round(made.bytes.length * share) });
		await fetching.fetch(source);
		await arrived(fetching);
		assert.deepEqual(serving.ranges, ['', 'bytes=300000-']);
	}
});

test('a mirror may be silent for longer when it resumes', async (t) => {
	const { source } = await server(t, { delayMs: 2_000 });
	const fetching = await run();
	await writeFile(`${fetching.path}.part`, made.bytes.subarray(0, 500_000));
	await fetching.fetch(gatewaySource(source.name, 1_000));
	await arrived(fetching);
});

test('an interrupted run resumes, even from another source', async (t) => {
	const { server: serving, source } = await server(t);
	const fetching = await run();
	await writeFile(`${fetching.path}.part`, made.bytes.subarray(0, 500_000));
	await fetching.fetch(source);
	await arrived(fetching);
	assert.deepEqual(serving.ranges, ['bytes=500000-']);
});

test('a complete partial file is not fetched again', async (t) => {
	const { source } = await server(t);
	const fetching = await run();
	await writeFile(`${fetching.path}.part`, made.bytes);
	await fetching.fetch(source);
	await arrived(fetching);
});

test('a partial file that is too long or for another circuit is discarded', async (t) => {
	for (const left of [Buffer.concat([made.bytes, made.bytes]), lie.bytes]) {
		const { source } = await server(t);
		const fetching = await run();
		await writeFile(`${fetching.path}.part`, left);
		await fetching.fetch(source);
		await arrived(fetching);
	}
});

test('a source with another circuit is abandoned right after the verifying key', async (t) => {
	const liar = await server(t, { bytes: lie.bytes });
	const honest = await server(t);
	const fetching = await run();
	assert.equal(await fetching.fetch(liar.source, honest.source), honest.source.name);
	await arrived(fetching);
	const taken = fetching.steps.filter(({ what, source }) => what === 'fetching' && source === liar.source.name);
	assert.deepEqual(taken, [], 'the first chunk tells');
	const left = fetching.steps.find(({ what }) => what === 'next-source');
	assert.match(left?.reason ?? '', /its verifying key is for an unknown circuit/);
});

test('a source with corrupt data is abandoned for the next one', async (t) => {
	const liar = await server(t, { bytes: lateLie });
	const honest = await server(t);
	const fetching = await run();
	assert.equal(await fetching.fetch(liar.source, honest.source), honest.source.name);
	await arrived(fetching);
	assert.deepEqual(honest.server.ranges, [''], 'nothing of the lie is kept');
});

test('a good source is retried when an earlier source left corrupt data', async (t) => {
	const { server: serving, source } = await server(t);
	const fetching = await run();
	await writeFile(`${fetching.path}.part`, lateLie.subarray(0, 400_000));
	assert.equal(await fetching.fetch(source), source.name);
	await arrived(fetching);
	assert.deepEqual(serving.ranges, ['bytes=400000-', ''], 'once more, from this source alone');
});

test('a source that sends too little or too much is abandoned', async (t) => {
	const short = await server(t, { bytes: made.bytes.subarray(0, 700_000) });
	const long = await server(t, { bytes: Buffer.concat([made.bytes, Buffer.alloc(10)]) });
	const honest = await server(t);
	const fetching = await run();
	assert.equal(await fetching.fetch(short.source, long.source, honest.source), honest.source.name);
	await arrived(fetching);
});

test('an error page or a short file with status 200 does not erase a partial download', async (t) => {
	const page = await server(t, { bytes: Buffer.from('<html>Try again later</html>'), ignoresRange: true });
	const short = await server(t, { bytes: made.bytes.subarray(0, 400_000), ignoresRange: true });
	const honest = await server(t);
	const fetching = await run();
	await writeFile(`${fetching.path}.part`, made.bytes.subarray(0, 500_000));
	await fetching.fetch(page.source, short.source, honest.source);
	await arrived(fetching);
	assert.deepEqual(honest.server.ranges, ['bytes=500000-']);
});

test('a response with the wrong range is not written', async (t) => {
	const { source } = await server(t, { contentRange: `bytes 0-9/${made.bytes.length}` });
	const honest = await server(t);
	const fetching = await run();
	await writeFile(`${fetching.path}.part`, made.bytes.subarray(0, 500_000));
	assert.equal(await fetching.fetch(source, honest.source), honest.source.name);
	await arrived(fetching);
});

test('a busy server is retried, but a server without the file is not', async (t) => {
	const busy = await server(t, { status: 503 }, { status: 429 }, { status: 409 }, {});
	const without = await server(t, { status: 404 });
	const fetching = await run();
	assert.equal(await fetching.fetch(without.source, busy.source), busy.source.name);
	assert.equal(without.server.ranges.length, 1);
	assert.equal(busy.server.ranges.length, 4);
});

test('each source is asked once per round, for five rounds', async (t) => {
	const down = await server(t, { status: 503 });
	const busy = await server(t, { status: 503 }, {});
	assert.equal(await (await run()).fetch(down.source, busy.source), busy.source.name);
	assert.equal(down.server.ranges.length, 2);
	await assert.rejects((await run()).fetch(down.source), { code: 'params-unavailable' });
	assert.equal(down.server.ranges.length, 2 + 5);
});

test('a source keeps its turn while its broken downloads make progress', async (t) => {
	const large = madeParameters('large', 16_000);
	// An HTTP client may discard the last bytes before a break, so this source has no socket.
	const flaky: ParameterSource = {
		name: 'flaky',
		open: async (_, offset) => {
			const chunks = Readable.from([large.bytes.subarray(offset, offset + 1_200_000)]);
			return { total: large.bytes.length, offset, chunks };
		},
	};
	const mirror = await server(t, { bytes: large.bytes });
	const fetching = await run(large.entry);
	assert.equal(await fetching.fetch(flaky, mirror.source), 'flaky');
	await arrived(fetching, large);
});

test('a stalled source gives way to the next one', { timeout: 120_000 }, async (t) => {
	const silent = await server(t, { silent: true });
	const honest = await server(t);
	const fetching = await run();
	assert.equal(await fetching.fetch(gatewaySource(silent.source.name, 20), honest.source), honest.source.name);
	await arrived(fetching);
	assert.match(fetching.steps.find(({ what }) => what === 'retrying')?.reason ?? '', /no data received/);
});

test('when all sources fail, each reason is reported and the partial file is kept', async (t) => {
	const dead = await server(t, { dropAfter: 300_000 }, { dropAfter: 0 });
	const fetching = await run();
	process.env.IPFS_GATEWAY = join(root, 'nowhere');
	const missing = folderSource(process.env.IPFS_GATEWAY);
	delete process.env.IPFS_GATEWAY;
	const page = await server(t, {
		bytes: Buffer.from('<title>Log in</title>'),
		headers: { 'content-type': 'text/html' },
	});
	await assert.rejects(fetching.fetch(missing, page.source, dead.source), (error) => {
		assert.ok(isPosterError(error, 'params-unavailable'));
		assert.match(error.message, /nowhere \(from IPFS_GATEWAY\): .*cannot be read.*\n.*HTTP 200: the web page "Log in"/);
		assert.ok(error.message.includes(dead.source.name));
		return true;
	});
	assert.ok((await stat(`${fetching.path}.part`)).size > 0);
});

test('a folder works as a source, and its files are verified too', async () => {
	const good = join(root, 'good');
	const bad = join(root, 'bad');
	await mkdir(good);
	await mkdir(bad);
	await writeFile(join(good, made.entry.name), made.bytes);
	await writeFile(join(bad, made.entry.name), lateLie);
	const fetching = await run();
	assert.equal(await fetching.fetch(folderSource(bad), folderSource(good)), good);
	await arrived(fetching);
});

test('verifying keys are fetched like parameters', async (t) => {
	const key = madeKey('key');
	const serving = new FileServer(key.bytes);
	t.after(() => serving.stop());
	const fetching = await run(key.entry);
	await fetching.fetch(gatewaySource(await serving.start()));
	await arrived(fetching, key);
});

test('an abort stops the download and keeps the partial file', async (t) => {
	const { source } = await server(t, { dropAfter: 400_000 }, { silent: true });
	const folder = join(root, `run-${folders++}`);
	await mkdir(folder);
	const path = join(folder, made.entry.name);
	const abort = new AbortController();
	const clock: Clock = { ...hasty, sleep: async () => abort.abort(new Error('enough')) };
	const fetching = fetchParameterFile(clock, made.entry, {
		path,
		sources: [source],
		onStep: () => undefined,
		signal: abort.signal,
	});
	await assert.rejects(fetching, { message: 'enough' });
	assert.ok((await stat(`${path}.part`)).size > 0);
});

test('gateway credentials are sent to the gateway and never reported', async (t) => {
	const requests: unknown[] = [];
	const gateway = createServer(({ url, headers }, response) => {
		requests.push([url, headers.authorization]);
		response.writeHead(403).end(`denied ${url}`);
	});
	await once(gateway.listen(0, '127.0.0.1'), 'listening');
	t.after(() => gateway.close());
	const { port } = gateway.address() as AddressInfo;
	const sources = [port, 'invalid'].map((at) => gatewaySource(`http://me:secret%40@127.0.0.1:${at}/ipfs?key=secret`));
	const fetching = await run();
	const message = await fetching.fetch(...sources).catch(String);
	assert.match(message, /HTTP 403: denied.*URL is invalid/s);
	assert.doesNotMatch(message + JSON.stringify(fetching.steps), /secret/);
	assert.deepEqual(requests, [['/ipfs/Qmright?key=secret', `Basic ${btoa('me:secret@')}`]]);
});
