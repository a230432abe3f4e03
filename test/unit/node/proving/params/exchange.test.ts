/** Parameter transfer between members, and from a running node to `params fetch`. */
import assert from 'node:assert/strict';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { encodeCbor } from '../../../../../src/codec/cbor.ts';
import { type NodeId, nodeId } from '../../../../../src/domain/ids.ts';
import { PUBLISHED_PARAMETERS } from '../../../../../src/domain/proofs/parameters.ts';
import { fetchParameterFile } from '../../../../../src/io/params/fetch.ts';
import { httpSource } from '../../../../../src/io/params/source.ts';
import {
	PARAMS_PROTOCOL,
	PARAMS_SEGMENT_BYTES,
	pullParams,
	serveParams,
} from '../../../../../src/node/proving/params/exchange.ts';
import { FakeControlSource, serveFakeControl } from '../../../../support/fakes/control-source.ts';
import { MemoryStreams } from '../../../../support/fakes/memory-streams.ts';
import { madeParameters } from '../../../../support/parameter-file.ts';
import { systemClock } from '../../../../support/system-clock.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';
import { view } from '../../../../support/views.ts';

const root = temporaryFolder('poster-params-mesh-');
const { signal } = new AbortController();
const NAME = PUBLISHED_PARAMETERS[0]?.name ?? '';
const them = nodeId('them');

function pair(): { readonly mine: MemoryStreams; readonly theirs: MemoryStreams } {
	const peers = new Map<NodeId, MemoryStreams>();
	const mine = new MemoryStreams(nodeId('me'), (peer) => peers.get(peer));
	const theirs = new MemoryStreams(them, () => mine);
	peers.set(them, theirs);
	return { mine, theirs };
}

async function read(chunks: AsyncIterable<Uint8Array>): Promise<Buffer> {
	return Buffer.concat(await Array.fromAsync(chunks));
}

test('a member serves a published file from any offset, across segments', async () => {
	const { mine, theirs } = pair();
	const folder = join(root, 'folder');
	await mkdir(folder);
	const bytes = Buffer.alloc(PARAMS_SEGMENT_BYTES + 3_000_000);
	for (let at = 0; at < bytes.length; at += 4_096) bytes.writeUInt32LE(at, at);
	await writeFile(join(folder, NAME), bytes);
	serveParams(theirs, folder);
	for (const offset of [0, 1_000_000, bytes.length - 1, bytes.length]) {
		const file = await pullParams(mine, them, NAME, offset, signal);
		assert.equal(file?.total, bytes.length);
		assert.ok((await read(file.chunks)).equals(bytes.subarray(offset)), `from ${offset}`);
	}
	// A client may read no chunk at all, or stop early.
	await pullParams(mine, them, NAME, bytes.length, signal);
	for await (const _ of (await pullParams(mine, them, NAME, 0, signal))?.chunks ?? []) break;
	assert.equal(mine.open.size, 0, 'no stream is left');
});

test('only published file names are served', async () => {
	const { mine, theirs } = pair();
	await writeFile(join(root, 'secret'), 'secret');
	await mkdir(join(root, 'served'));
	serveParams(theirs, join(root, 'served'));
	for (const name of ['../secret', NAME, 'secret']) {
		assert.equal(await pullParams(mine, them, name, 0, signal), undefined, name);
	}
	assert.equal(mine.open.size, 0);
});

test('a malformed response does not leak its stream', async () => {
	const { mine, theirs } = pair();
	theirs.onPull(PARAMS_PROTOCOL, 256, (_peer, _request, writer) => writer.write(new Uint8Array(5)));
	await assert.rejects(pullParams(mine, them, NAME, 0, signal), { code: 'bad-cbor' });
	assert.equal(mine.open.size, 0);
});

test('a transfer fails if the member stops early or changes the file size', async () => {
	for (const totals of [
		[100, 100],
		[100, 200],
	]) {
		const { mine, theirs } = pair();
		const answers = [...totals];
		theirs.onPull(PARAMS_PROTOCOL, 256, async (_peer, _request, writer) => {
			await writer.write(encodeCbor([answers.shift() ?? null]));
			if (answers.length > 0) await writer.write(new Uint8Array(50));
		});
		const file = await pullParams(mine, them, NAME, 0, signal);
		assert.ok(file !== undefined);
		await assert.rejects(read(file.chunks), { code: 'stream-truncated' });
		assert.equal(mine.open.size, 0, 'no stream is left');
	}
});

test('a fetch through a running node resumes after a failure and falls back to another source', async (t) => {
	const made = madeParameters('mesh');
	const source = new FakeControlSource(view([]), { roster: { peers: [{ id: them, name: 'member' }] } });
	source.files.set(made.entry.name, made.bytes);
	const file = join(root, 'control.json');
	const control = await serveFakeControl(source, file);
	t.after(() => control.close());
	const { url, token } = JSON.parse(await readFile(file, 'utf8')) as { url: string; token: string };
	const member = httpSource({
		name: 'member',
		urlOf: ({ name }) => `${url}/params/${them}/${name}`,
		headers: { authorization: `Bearer ${token}` },
	});
	source.breaksAt = 200_000;
	const clock = {
		...systemClock,
		sleep: async () => {
			source.breaksAt += 300_000;
		},
	};
	const path = join(root, made.entry.name);
	const steps: number[] = [];
	await fetchParameterFile(clock, made.entry, {
		path,
		sources: [member],
		onStep: ({ done }) => steps.push(done),
		signal,
	});
	assert.ok((await readFile(path)).equals(made.bytes));
	assert.ok(
		steps.every((done, i) => done >= (steps[i - 1] ?? 0)),
		'nothing was fetched twice',
	);
	const missing = { ...made.entry, name: 'v28-missing.params' };
	await assert.rejects(
		fetchParameterFile(clock, missing, { path: join(root, 'x'), sources: [member], onStep: () => undefined, signal }),
		{ code: 'params-unavailable' },
	);
});
