/** Rotated mesh keys in the libp2p handshake, in invitations and in a real home. test/whole has the protocol. */
import assert from 'node:assert/strict';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { connectControl } from '../../src/cli/client/control-client.ts';
import { joinMesh, rejoinMesh } from '../../src/cli/commands/join.ts';
import { homePaths, openHome } from '../../src/node/base/home/home.ts';
import { NOTHING_TO_DISCOVER } from '../support/cli.ts';
import { found, succeeds } from '../support/founder.ts';
import { createNode, MESH_KEY, stopAll, withNodes } from '../support/libp2p-nodes.ts';
import { nodeProcess } from '../support/node-process.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';

Object.assign(process.env, NOTHING_TO_DISCOVER);
const root = temporaryFolder('poster-rotation-');
const { signal } = new AbortController();
const K0 = { meshKey: MESH_KEY };
const keyOf = (keyGeneration, fill) => ({ meshKey: new Uint8Array(32).fill(fill), keyGeneration });
const K1 = keyOf(1, 1);
const K1B = keyOf(1, 2);
const K2 = keyOf(2, 3);

/** Only `from` knows the other's address. */
function dial(from, to) {
	to.mesh.setMembers([{ id: from.id, addresses: [] }]);
	from.mesh.setMembers([{ id: to.id, addresses: to.mesh.addresses() }]);
}

test('two members connect if and only if they have a key in common, whichever of them dials', async () => {
	const cases = [
		[[K1, K0], [K0], true],
		[[K1, K0], [K1B, K0], true],
		[[K2, K1, K0], [K1], true],
		[[K1], [K0], false],
		[[K1], [K1B], false],
	];
	for (const [one, other, connects] of cases.flatMap(([a, b, c]) => [
		[a, b, c],
		[b, a, c],
	])) {
		await withNodes(
			2,
			async (from, to) => {
				from.keys.use(one);
				to.keys.use(other);
				await Promise.all([from.start(), to.start()]);
				dial(from, to);
				await until('the dial ends', () => from.keys.isRefusedBy(to.id) || to.connected.length > 0);
				assert.equal(to.connected.length > 0, connects);
			},
			{ dht: false },
		);
	}
});

test('an open connection outlives its key, and a refused key counts as a failed handshake', async () => {
	const nodes = await Promise.all([1, 2, 3].map((seed) => createNode(seed, { dht: false })));
	const [a, b, stale] = nodes;
	try {
		await Promise.all(nodes.map((node) => node.start()));
		dial(a, b);
		await until('connected', () => a.connected.length > 0 && b.connected.length > 0);
		b.keys.use([K1]);
		b.mesh.setMembers([a, stale].map(({ id }) => ({ id, addresses: [] })));
		stale.mesh.setMembers([{ id: b.id, addresses: b.mesh.addresses() }]);
		await until('counted', () => b.metrics.total('poster_mesh_refused_total', { reason: 'handshake' }) > 0);
		assert.equal(await a.mesh.probe(b.id, 30_000), true);
		assert.deepEqual([a.disconnected, b.connected], [[], [a.id]]);
		stale.keys.use([K1]);
		await until('the refusal ends', () => stale.connected.length > 0 && !stale.keys.isRefusedBy(b.id));
	} finally {
		await stopAll(nodes);
	}
});

test('a mesh of two processes rotates its key', async (t) => {
	const at = (name) => join(root, name);
	let printed = '';
	const run = async (...words) => {
		printed += await succeeds('roster', ...words, '--home', at('op'));
	};
	const manual = (file) => run('invite', '--out', at(file)).then(() => at(file));
	const invite = (name, file = `${name}.txt`) =>
		run('invite', '--name', name, '--roles', 'bootstrap', '--out', at(file)).then(() => at(file));
	const joinAs = (name, invitation) => joinMesh({ home: at(name) }, invitation, signal);
	const restartWith = (name, invitation) => rejoinMesh({ home: at(name) }, invitation, signal);
	const soon = (what, holds) => until(what, holds, undefined, 50);
	const uses = (generation, ...names) =>
		soon(`${names.join()} use generation ${generation}`, async () => {
			const homes = await Promise.all(names.map((name) => openHome(at(name))));
			return homes.every((home) => home.keyGeneration === generation && home.meshKey.equals(homes[0].meshKey));
		});
	const start = async (name) => {
		await writeFile(homePaths(at(name)).config, 'log_level = "debug"\n[network]\nlisten = ["/ip4/127.0.0.1/tcp/0"]\n');
		const node = nodeProcess(t, at(name));
		await node.started;
		return node;
	};
	await found(at('op'), '--name', 'op');
	const nodes = [await start('op')];
	await joinAs('b', await invite('b'));
	nodes.push(await start('b'));
	const control = await connectControl(at('op'));
	await soon('the releases are known', async () => (await control.get('/nodes')).nodes.every(({ version }) => version));

	await t.test('old invitations are refused, and new ones carry the key', async () => {
		const unused = await invite('unused');
		const refusal = { code: 'invite-revoked', message: /older than the current mesh key/, advice: /roster invite/ };
		await run('rotate-key', '--grace', '1h');
		await assert.rejects(joinAs('unused', unused), refusal);
		await uses(1, 'op', 'b');
		const used = await invite('one-step');
		await joinAs('one-step', used);
		await joinAs('by-hand', await manual('new.json'));
		await uses(1, 'op', 'one-step', 'by-hand');

		await run('remove', 'one-step');
		await run('rotate-key', '--grace', '0');
		await uses(2, 'op', 'b');
		await assert.rejects(joinAs('unused', unused), { ...refusal, message: /another mesh key/ });
		await assert.rejects(restartWith('one-step', await manual('removed.json')), { code: 'not-in-roster' });
		await restartWith('one-step', await invite('readmitted'));
		// A service repeats the invitation of its first start.
		await restartWith('one-step', used);
		await uses(2, 'op', 'one-step');
	});

	await t.test('a member that has run, and then missed a whole rotation, fetches the key by itself', async () => {
		await nodes[1].stop();
		await run('rotate-key', '--grace', '0');
		await uses(3, 'op');
		nodes.push(await start('b'));
		await uses(3, 'op', 'b');
	});

	await t.test('a removed member says that it is refused', async () => {
		// A node believes a refusal only from all its neighbours, so none may be down.
		await run('remove', 'readmitted');
		await run('remove', 'b');
		const own = await connectControl(at('b'));
		await soon('b notices', async () => /refuse this node/.test((await own.get('/alerts')).verdicts[0].reason));
	});

	await t.test('the key is in no output, and in no file but the two key files', async () => {
		await Promise.all(nodes.map(({ stop }) => stop()));
		const { meshKey } = await openHome(at('op'));
		const forms = [meshKey, ...['hex', 'base64', 'base64url'].map((encoding) => meshKey.toString(encoding))];
		const reveals = (content) => forms.some((form) => Buffer.from(content).includes(form));
		assert.equal([printed, ...nodes.map(({ output }) => output)].some(reveals), false);
		for (const name of ['op', 'b']) {
			const holding = [];
			for (const entry of await readdir(at(name), { recursive: true, withFileTypes: true })) {
				if (entry.isFile() && reveals(await readFile(join(entry.parentPath, entry.name)))) holding.push(entry.name);
			}
			assert.deepEqual(holding.sort(), ['mesh.key', 'mesh.keyring']);
		}
	});
});
