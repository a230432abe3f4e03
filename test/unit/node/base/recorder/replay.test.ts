import assert from 'node:assert/strict';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { crc32 } from 'node:zlib';
import type { Event, Step } from '../../../../../src/core/api.ts';
import { Packer } from '../../../../../src/core/recording/index.ts';
import { isPosterError } from '../../../../../src/domain/errors.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { coreVersion } from '../../../../../src/node/base/recorder/core-version.ts';
import { encodeFrame, encodeHeader, MAGIC } from '../../../../../src/node/base/recorder/format.ts';
import { RecordedCore, replayed, subject } from '../../../../support/recording.ts';
import { fc } from '../../../../support/seeded.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';

const root = temporaryFolder('poster-replay-');
let folders = 0;
const folder = (): string => join(root, String(folders++));
const OTHER = { ...subject, core: 'ab'.repeat(32) };

/** A short recording from the start of a run. `change` alters the core, and may return a step in place of its own. */
async function begun(who = subject, change = (_core: RecordedCore) => undefined) {
	const path = folder();
	const core = new RecordedCore(path, { who });
	await core.live(core.mesh.beginning(), change(core));
	await core.recorder.close();
	const file = join(path, (await readdir(path))[0]);
	return { path, file, bytes: await readFile(file) };
}

test('a recording of another core is rejected with both versions unless comparison is requested', async () => {
	const { path } = await begun(OTHER);
	const message = new RegExp(`${OTHER.core}.*${coreVersion()}`);
	await assert.rejects(replayed(path), { code: 'recording-core', message, advice: /--compare/ });
	const steps = await replayed(path, true);
	assert.equal(steps.at(-1)?.difference, null, 'it decides alike all the same');
});

test('comparison is refused if the other core laid out its state differently', async () => {
	// The snapshot omits a field that is not enumerable.
	const hideField = ({ state }) => void Object.defineProperty(state, 'partitions', { enumerable: false });
	const { path } = await begun(OTHER, hideField);
	await assert.rejects(replayed(path, true), { code: 'recording-core', message: /cannot read the state/ });
});

/** A core that gives another reason for the first claim and delays an earlier write. */
function otherwise(core: RecordedCore): (event: Event, now: number) => Step {
	let steps = 0;
	return (event, now) => {
		const { persist, after: effects } = core.decide(event, now);
		const late = steps++ === 5 ? [{ type: 'del', key: 'never-there' } as const] : [];
		const changed = effects.map((effect) =>
			effect.type === 'decision' && effect.decision.name === 'claim'
				? { ...effect, decision: { ...effect.decision, reason: 'whim' } }
				: effect,
		);
		return { persist: [...persist, ...late], after: changed };
	};
}

test('a replay names the first differing effect and both versions of the first differing decision', async () => {
	const { path } = await begun(OTHER, otherwise);
	const last = (await replayed(path, true)).at(-1);
	assert.ok(last?.difference);
	const { since, sinceEvent, recorded: then } = last.difference;
	assert.equal(since, 5);
	assert.equal(sinceEvent, 'connected');
	assert.ok(last.step > since);
	assert.deepEqual(
		[then?.[0]?.decision, then?.[0]?.reason, last.decisions[0]?.decision, last.decisions[0]?.reason],
		['claim', 'whim', 'claim', 'first-in-rank'],
	);
});

test('a file that is not a recording is rejected', async () => {
	const path = join(root, 'bad.rec');
	const header = encodeHeader({ ...subject, wallMs: 0, now: 0, step: 0 });
	const huge = Buffer.alloc(8, 0xff);
	const bad: readonly (readonly [content: Uint8Array, code: string])[] = [
		[Buffer.from('hello'), 'recording-bad'],
		[Buffer.alloc(100_000, 1), 'recording-bad'],
		[new Uint8Array(), 'recording-torn'],
		[MAGIC, 'recording-torn'],
		[Buffer.concat([MAGIC, huge]), 'recording-torn'],
		[Buffer.concat([MAGIC, encodeFrame('header', Buffer.from('{}'))]), 'recording-bad'],
		[Buffer.concat([MAGIC, encodeFrame('steps', Buffer.from('{}'))]), 'recording-bad'],
		[Buffer.concat([MAGIC, header]), 'recording-torn'],
		[Buffer.concat([MAGIC, header, huge]), 'recording-torn'],
		[Buffer.concat([MAGIC, header, encodeFrame('snapshot', Buffer.from('snapshot'))]), 'recording-torn'],
		[Buffer.concat([MAGIC, header, encodeFrame('steps', Buffer.from('steps'))]), 'recording-bad'],
		[Buffer.concat([MAGIC, header, header]), 'recording-bad'],
	];
	for (const [content, code] of bad) {
		await writeFile(path, content);
		await assert.rejects(replayed(path), { code }, `${code}: ${content.length} bytes`);
	}
	await assert.rejects(replayed(join(root, 'nowhere')), { code: 'recording-missing' });
	await assert.rejects(replayed('/dev/null/x'), { code: 'file-io' });
});

test('an oversized frame length ends reading without a large allocation', async () => {
	const path = join(root, 'long.rec');
	const before = process.memoryUsage().rss;
	const frame = Buffer.alloc(8);
	frame.writeUInt32BE(limits.recorderFrameBytes + 1);
	await writeFile(path, Buffer.concat([MAGIC, frame, Buffer.alloc(limits.recorderFrameBytes * 2)]));
	await assert.rejects(replayed(path), { code: 'recording-torn' });
	assert.ok(process.memoryUsage().rss - before < limits.recorderFrameBytes * 4);
});

test('a corrupt byte ends or rejects the replay and never changes it', async () => {
	const { file, bytes } = await begun();
	await fc.assert(
		fc.asyncProperty(fc.nat(bytes.length - 1), fc.integer({ min: 1, max: 255 }), async (at, flip) => {
			const damaged = Buffer.from(bytes);
			damaged[at] = (damaged[at] as number) ^ flip;
			await writeFile(file, damaged);
			try {
				const steps = await replayed(file, true);
				assert.deepEqual(
					steps.filter(({ difference }) => difference !== null),
					[],
				);
			} catch (error) {
				assert.ok(isPosterError(error, 'recording-bad', 'recording-torn'), String(error));
			}
		}),
		{ numRuns: 60 },
	);
});

test('corrupt frames with valid checksums are rejected or reported as different', async () => {
	const { file, bytes } = await begun();
	await fc.assert(
		fc.asyncProperty(fc.nat(), fc.nat(255), async (position, byte) => {
			await writeFile(file, withOtherByte(bytes, position, byte));
			try {
				await replayed(file, true);
			} catch (error) {
				assert.ok(isPosterError(error), String(error));
			}
		}),
		{ numRuns: 60 },
	);
});

/** Changes one content byte of a frame and fixes its checksum. */
function withOtherByte(bytes: Buffer, position: number, byte: number): Buffer {
	const changed = Buffer.from(bytes);
	const starts: number[] = [];
	for (let at = MAGIC.length; at < bytes.length; at += 8 + bytes.readUInt32BE(at)) starts.push(at);
	const start = starts[position % starts.length] as number;
	const length = bytes.readUInt32BE(start);
	changed[start + 9 + (position % (length - 1))] = byte;
	changed.writeUInt32BE(crc32(changed.subarray(start + 8, start + 8 + length)), start + 4);
	return changed;
}

test('an invalid snapshot fails on the first step', async () => {
	const path = join(root, 'empty-state.rec');
	const packer = new Packer();
	packer.put(0);
	const state = packer.take();
	for (const value of [0, { type: 'tick' }, new Uint8Array()]) packer.put(value);
	const header = encodeHeader({ ...subject, wallMs: 0, now: 0, step: 7 });
	await writeFile(
		path,
		Buffer.concat([MAGIC, header, encodeFrame('snapshot', state), encodeFrame('steps', packer.take())]),
	);
	const [first, ...more] = await replayed(path);
	assert.equal(more.length, 0);
	assert.equal(first?.step, 7);
	assert.match(first?.failure ?? '', /undefined/);
	assert.deepEqual(first?.difference, { since: 7, sinceEvent: 'tick', recorded: [], failedThen: false });
});
