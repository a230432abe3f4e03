/** Rotations of the mesh key among real nodes on loopback, in one process. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { cp, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { joinMesh, rejoinMesh } from '../../src/cli/commands/join.ts';
import { connectControl } from '../../src/cli/control-client.ts';
import { editRoster } from '../../src/cli/roster-edit.ts';
import { loadConfig } from '../../src/node/base/config/config.ts';
import { openHome } from '../../src/node/base/home/home.ts';
import { readSigningKey } from '../../src/node/base/home/operator-key-file.ts';
import { writeInvite } from '../../src/node/base/membership/invite.ts';
import { withoutPeer } from '../../src/node/base/membership/roster-changes.ts';
import { loadRoster, saveRoster, signRoster, supersedes } from '../../src/node/base/membership/roster-file.ts';
import { startNode } from '../../src/node/compose/start-node.ts';
import { createInvitation } from '../../src/node/setup/join/invitations.ts';
import { encodeTicket } from '../../src/node/setup/join/ticket.ts';
import { NOTHING_TO_DISCOVER } from '../support/cli.ts';
import { createNode, MESH_KEY, stopAll, withNodes } from '../support/libp2p-nodes.ts';
import { relayHomes } from '../support/rotating-mesh.ts';
import { until } from '../support/until.ts';

Object.assign(process.env, NOTHING_TO_DISCOVER);
const HOUR_MS = 3_600_000;
const { signal } = new AbortController();
const K0 = { meshKey: MESH_KEY };
const keyOf = (keyGeneration, fill) => ({ meshKey: new Uint8Array(32).fill(fill), keyGeneration });
const [K1, K1B, K2] = [keyOf(1, 1), keyOf(1, 2), keyOf(2, 3)];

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

async function runningMesh(t, names) {
	const mesh = await relayHomes(names, { log_level: 'error' });
	const running = new Map();
	const start = async (name) => {
		const home = await openHome(mesh.home(name));
		const stopping = new AbortController();
		const options = { bootstrap: mesh.others(name), version: '0.5.0', signal: stopping.signal };
		const { ended } = await startNode({ home, config: await loadConfig(home.paths.config), ...options });
		running.set(name, () => {
			stopping.abort();
			return ended;
		});
	};
	const stop = (...some) => Promise.all(some.map((name) => running.get(name)()));
	t.after(async () => {
		await stop(...running.keys());
		await rm(mesh.root, { recursive: true, force: true });
	});
	await Promise.all(names.map(start));
	await mesh.acquainted(names[0]);
	const newKey = async (name, graceMs) => (await connectControl(mesh.home(name))).post('/mesh-key', { graceMs });
	const edit = (evolve) => editRoster({ home: mesh.home(names[0]) }, { what: '', evolve });
	const rotate = async (graceMs) => {
		const meshKey = await newKey(names[0], graceMs);
		await edit((roster) => ({ ...roster, version: roster.version + 1, meshKey }));
		return meshKey;
	};
	const uses = (generation, ...some) =>
		mesh.soon(`${some.join()} use generation ${generation}`, async () => {
			const homes = await Promise.all(some.map((name) => openHome(mesh.home(name))));
			return homes.every((home) => home.keyGeneration === generation && home.meshKey.equals(homes[0].meshKey));
		});
	/** Signs a rotation that only this node's home has, as if the node had been killed right after saving it. */
	const rotateUnheard = async (name, graceMs) => {
		const meshKey = await newKey(name, graceMs);
		await stop(name);
		const home = await openHome(mesh.home(name));
		const before = await loadRoster(home);
		const operator = await readSigningKey(mesh.homes.get(names[0]), {});
		const next = signRoster({ ...before.roster, version: before.roster.version + 1, meshKey }, operator, before);
		await saveRoster(home, next);
		return next;
	};
	return { ...mesh, start, stop, newKey, edit, rotate, rotateUnheard, uses };
}

test('rotations', { concurrency: true }, async (t) => {
	await Promise.all([
		t.test('an offline member catches up over two rotations from any member, and a removed one does not', async (t) => {
			const mesh = await runningMesh(t, ['op', 'b', 'away', 'removed']);
			const first = await readFile(mesh.homes.get('removed').paths.meshKey);
			// A command that is interrupted before it signs changes nothing.
			await mesh.newKey('op', HOUR_MS);
			await mesh.stop('away');
			await mesh.edit((roster) => withoutPeer(roster, 'removed'));
			const one = await mesh.rotate(HOUR_MS);
			await mesh.uses(1, 'op', 'b');
			const two = await mesh.rotate(2 * HOUR_MS);
			assert.deepEqual(two.older, [...one.older, { id: one.id, endsMs: two.graceEndsMs }]);
			await mesh.uses(2, 'op', 'b');
			await mesh.stop('op');
			// The removed member is still in the roster of the one that was away.
			await mesh.start('away');
			await mesh.uses(2, 'b', 'away');
			await mesh.connected('removed', 0);
			const { paths } = mesh.homes.get('removed');
			assert.deepEqual([await readFile(paths.meshKey), existsSync(paths.keyring)], [first, false]);
		}),

		t.test('a node that stopped with the only copy completes the rotation after the grace period', async (t) => {
			const mesh = await runningMesh(t, ['op', 'b']);
			await mesh.rotateUnheard('op', 0);
			await mesh.start('op');
			await mesh.uses(1, 'op', 'b');
		}),

		t.test('two concurrent rotations end with the key of the roster that wins', async (t) => {
			const mesh = await runningMesh(t, ['op', 'b']);
			const [ours, theirs] = [await mesh.rotateUnheard('op', HOUR_MS), await mesh.rotateUnheard('b', HOUR_MS)];
			await Promise.all([mesh.start('op'), mesh.start('b')]);
			await mesh.uses(1, 'op', 'b');
			const winner = supersedes(ours, theirs) ? ours : theirs;
			for (const name of ['op', 'b'])
				assert.deepEqual((await mesh.get(name, '/mesh-key')).meshKey, winner.roster.meshKey);
		}),

		t.test('old invitations are refused, new ones carry the key, and a restored home comes back', async (t) => {
			const mesh = await runningMesh(t, ['op', 'b']);
			const op = mesh.homes.get('op');
			const invite = async (name) => {
				const member = { name, site: 'main', weight: 1, roles: ['bootstrap'], miners: [] };
				const terms = { member, expiresWallMs: Date.now() + HOUR_MS, addresses: [mesh.address('op')] };
				return encodeTicket(await createInvitation(op, (await loadRoster(op)).roster, terms, Date.now()));
			};
			const manual = async (name) => {
				await writeInvite(join(mesh.root, name), op, await loadRoster(op), [mesh.address('op')]);
				return join(mesh.root, name);
			};
			const joinAs = (name, invitation) => joinMesh({ home: mesh.home(name) }, invitation, signal);
			const restartWith = (name, invitation) => rejoinMesh({ home: mesh.home(name) }, invitation, signal);
			const [unused, oldFile] = [await invite('unused'), await manual('old.json')];
			await mesh.stop('b');
			await cp(mesh.home('b'), mesh.home('backup'), { recursive: true });
			await mesh.start('b');

			const refusal = { code: 'invite-revoked', message: /older than the current mesh key/, advice: /roster invite/ };
			await mesh.rotate(HOUR_MS);
			await assert.rejects(joinAs('unused', unused), refusal);
			await mesh.uses(1, 'op', 'b');
			const used = await invite('one-step');
			await joinAs('one-step', used);
			await joinAs('by-hand', await manual('new.json'));
			await mesh.uses(1, 'op', 'one-step', 'by-hand');

			await mesh.edit((roster) => withoutPeer(roster, 'one-step'));
			await mesh.rotate(0);
			await mesh.uses(2, 'op', 'b');
			await assert.rejects(joinAs('unused', unused), { ...refusal, message: /another mesh key/ });
			await assert.rejects(restartWith('one-step', await manual('removed.json')), { code: 'not-in-roster' });
			await restartWith('one-step', await invite('readmitted'));
			await mesh.uses(2, 'op', 'one-step');

			await mesh.stop('b');
			await rm(mesh.home('b'), { recursive: true });
			await cp(mesh.home('backup'), mesh.home('b'), { recursive: true });
			await mesh.start('b');
			for (const name of ['b', 'op']) await mesh.alarm(name, 'b', /restored from an older backup/);
			await mesh.stop('b');
			await restartWith('b', await manual('back.json'));
			// A service repeats the invitation of its first start.
			await restartWith('b', oldFile);
			await restartWith('one-step', used);
			await mesh.start('b');
			await mesh.connected('b', 1);
			await mesh.uses(2, 'op', 'b', 'one-step');

			// A copy of mesh.key is the other way back.
			await mesh.stop('b');
			await rm(mesh.home('b'), { recursive: true });
			await cp(mesh.home('backup'), mesh.home('b'), { recursive: true });
			await cp(op.paths.meshKey, mesh.homes.get('b').paths.meshKey);
			await mesh.start('b');
			await mesh.soon('b has the roster', async () => (await mesh.get('b', '/mesh-key')).meshKey?.generation === 2);
		}),
	]);
});
