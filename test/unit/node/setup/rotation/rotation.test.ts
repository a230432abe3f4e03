/** One node's rules for mesh keys, with real files and a manual clock. */
import assert from 'node:assert/strict';
import { readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { meshKeyId } from '../../../../../src/codec/mesh/mesh-key.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { Ed25519Identity } from '../../../../../src/io/identity/ed25519.ts';
import { createHome, openHome } from '../../../../../src/node/base/home/home.ts';
import { readCurrentKey, saveMeshKey } from '../../../../../src/node/base/home/mesh-key.ts';
import { KEYRING_KEYS, Keyring } from '../../../../../src/node/setup/rotation/keyring.ts';
import { keyAlarms } from '../../../../../src/node/setup/rotation/report.ts';
import { KEY_LATE_MS, startRotation } from '../../../../../src/node/setup/rotation/start.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { silentLog as log } from '../../../../support/silent-log.ts';
import { host } from '../../../../support/system-host.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';

const HOUR_MS = 3_600_000;
const { signal } = new AbortController();
const root = temporaryFolder('poster-keyring-');
const FIRST = { meshKey: Buffer.alloc(32, 7) };
const NEXT = { meshKey: Buffer.alloc(32, 8), keyGeneration: 1 };
const generations = (keys) => keys.map(({ keyGeneration = 0 }) => keyGeneration);

async function world() {
	const identity = Ed25519Identity.generate();
	const home = await createHome(join(root, identity.id), { identity, ...FIRST, operator: { id: identity.id } });
	const clock = new ManualClock();
	const roster = { peers: [{}, {}] };
	const open = async () => Keyring.open({ home: await openHome(home.paths.root), clock, roster: () => roster });
	return { home, clock, roster, open, keyring: await open() };
}

test('a new key is stored privately, and is neither accepted nor given away before a roster names it', async () => {
	const { home, roster, keyring, open } = await world();
	const before = await readFile(home.paths.meshKey);
	const field = await keyring.create(HOUR_MS, signal);
	assert.deepEqual([generations(keyring.accepted()), keyring.named(), await keyring.putInUse()], [[0], [], false]);
	assert.deepEqual(await readFile(home.paths.meshKey), before);
	assert.equal((await stat(home.paths.keyring)).mode & 0o777, 0o600);
	roster.meshKey = field;
	assert.deepEqual(generations((await open()).accepted()), [1, 0]);
});

test('each earlier key is accepted until its own grace period ends', async () => {
	const { clock, roster, keyring } = await world();
	for (const graceMs of [HOUR_MS, 2 * HOUR_MS]) {
		roster.meshKey = await keyring.create(graceMs, signal);
		await keyring.putInUse();
	}
	const acceptedAfter = (ms) => {
		clock.advance(ms);
		return generations(keyring.accepted()).sort();
	};
	assert.deepEqual([HOUR_MS - 1, 1, HOUR_MS].map(acceptedAfter), [[0, 1, 2], [1, 2], [2]]);
	assert.deepEqual(generations(keyring.named()), [2]);
});

test('a node keeps only the key that the roster names, and its old key works until then', async () => {
	const { home, clock, roster, keyring } = await world();
	roster.meshKey = { generation: 1, id: meshKeyId(NEXT), graceEndsMs: 1, older: [] };
	clock.advance(HOUR_MS);
	await keyring.receive(
		[
			{ ...NEXT, keyGeneration: 2 },
			{ ...FIRST, keyGeneration: 1 },
		],
		signal,
	);
	assert.deepEqual([keyring.accepted(), await keyring.putInUse()], [[FIRST], false]);
	await assert.rejects(readCurrentKey(home, roster), { code: 'mesh-key-missing' });
	await keyring.receive([NEXT], signal);
	assert.deepEqual([await keyring.putInUse(), keyring.accepted()], [true, [NEXT]]);
});

test('a roster that is behind mesh.key does not replace it, and a damaged keyring does not stop the node', async () => {
	const { home, roster, keyring, open } = await world();
	roster.meshKey = await keyring.create(HOUR_MS, signal);
	await saveMeshKey(home, { ...NEXT, keyGeneration: 2 });
	const ahead = await open();
	assert.deepEqual([await ahead.putInUse(), generations(ahead.accepted())], [false, [1, 0, 2]]);
	await writeFile(home.paths.keyring, 'damaged');
	assert.deepEqual(generations((await open()).accepted()), [2]);
});

test('the keyring and the open grace periods are bounded, and no accepted key is dropped', async () => {
	const { home, roster, keyring, open } = await world();
	for (let i = 0; i < limits.rosterOlderMeshKeys; i++) roster.meshKey = await keyring.create(HOUR_MS, signal);
	await assert.rejects(keyring.create(HOUR_MS, signal), { code: 'mesh-key-limit' });
	for (let i = 0; i < KEYRING_KEYS; i++) await keyring.create(0, signal);
	assert.equal((await readFile(home.paths.keyring, 'utf8')).split('\n\n').length, KEYRING_KEYS);
	assert.equal((await open()).accepted().length, limits.rosterOlderMeshKeys + 1);
});

for (const graceMs of [10_000, HOUR_MS]) {
	test(`the alarm names an absent member within a grace period of ${graceMs} ms, and the old key ends with it`, async () => {
		const { home, clock, roster, keyring } = await world();
		roster.meshKey = await keyring.create(graceMs, signal);
		const ignore = () => undefined;
		const tasks = [];
		let [alarms, accepted] = [];
		const members = [
			{ id: 'op', name: 'op', self: true, isUp: true },
			{ id: 'away', name: 'away', self: false, isUp: false },
		];
		await startRotation({
			...host,
			home,
			clock,
			log,
			roster: () => roster,
			keeper: { onChange: ignore },
			queries: { handle: ignore },
			core: { self: 'op', members: () => members },
			mesh: { peers: () => [] },
			values: { publish: ignore, list: () => [] },
			control: { routes: { on: ignore } },
			tasks: { onChange: (_name, _pauseMs, task) => tasks.push(task) },
			alarms: { replace: (_code, all) => (alarms = all) },
			net: { keys: { use: (keys) => (accepted = generations(keys)), isRefusedBy: () => false } },
		});
		const pass = async (ms) => {
			clock.advance(ms);
			for (const task of tasks) await task(signal);
		};
		await pass(0);
		assert.equal(alarms.size, 0);
		await pass(Math.min(graceMs / 2, KEY_LATE_MS));
		assert.deepEqual([[...alarms.keys()], accepted], [['away'], [1, 0]]);
		assert.match(alarms.get('away').advice, /poster-node start` on away before/);
		await pass(graceMs);
		assert.deepEqual(accepted, [1]);
		assert.match(alarms.get('away').advice, /start --invite invite\.json/);
	});
}

test('a refusal by a member that once had the key does not tell the operator to change the wrong node', () => {
	const members = [
		{ name: 'op', self: true, up: true, hasKey: true, refuses: false },
		{ name: 'b', self: false, up: false, hasKey: true, refuses: true },
	];
	const [[subject, { reason, advice }]] = keyAlarms({ meshKey: { generation: 2 }, members }, 0, () => false);
	assert.equal(subject, 'op or b');
	assert.match(reason, /op and b have no mesh key in common\. op has generation 2/);
	assert.match(advice, /lower generation/);
});

test('a restored node that every member refuses reports itself, although it has heard no announcement', () => {
	const members = [
		{ name: 'op', self: true, up: true, hasKey: true, refuses: false },
		...['b', 'c'].map((name) => ({ name, self: false, up: false, hasKey: false, refuses: true })),
	];
	const meshKey = { generation: 1, graceEndsMs: 0 };
	assert.deepEqual([...keyAlarms({ meshKey, members } as never, 1, () => true).keys()], ['op']);
});

test('both members of a mesh of two name the one that was restored', () => {
	const seenBy = (self, other, generation, past) => {
		const members = [
			{ name: self, self: true, up: true, hasKey: true, refuses: false },
			{ name: other, self: false, up: false, hasKey: !past.isRestored, refuses: true },
		];
		return [...keyAlarms({ meshKey: { generation, graceEndsMs: 0 }, members } as never, 1, () => true, past)];
	};
	for (const alarms of [seenBy('op', 'b', 2, { hadPeer: true }), seenBy('b', 'op', 1, { isRestored: true })]) {
		assert.deepEqual(
			alarms.map(([subject, { node }]) => [subject, node]),
			[['b', 'b']],
		);
		assert.match(alarms[0][1].reason, /restored from a/);
		assert.match(alarms[0][1].advice, /copy invite\.json to b\./);
	}
});
