/** A member that the others have removed from their roster, on real libp2p nodes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connectAll, withNodes } from '../support/libp2p-nodes.ts';
import { systemClock } from '../support/system-clock.ts';
import { until } from '../support/until.ts';

test('the requests of a removed member cause no handshakes during its backoff, and it returns when it is added', async () => {
	// While this clock is held, no backoff ends.
	const now = systemClock.now();
	let isHeld = false;
	const after = (ms, run) => systemClock.after(ms, () => isHeld || run());
	const scenario = async (member, removed) => {
		member.streams.onCall('/test/1', 8, async () => Uint8Array.of(7));
		const call = () =>
			removed.streams.call(member.id, '/test/1', Uint8Array.of(1), { timeoutMs: 60_000, maxResponseBytes: 8 });
		await connectAll([member, removed]);
		assert.equal(removed.mesh.isRefused(), false);

		member.mesh.setMembers([]);
		await until('it notices', () => removed.mesh.isRefused());
		isHeld = true;
		const before = removed.connected.length;
		for (let calls = 0; calls < 20; calls++) await assert.rejects(call());
		assert.ok(removed.connected.length <= before + 1, 'only a dial that was under way ends');

		isHeld = false;
		member.mesh.setMembers([{ id: removed.id, addresses: removed.mesh.addresses() }]);
		await until('it is accepted', () => !removed.mesh.isRefused());
		assert.deepEqual([...(await call())], [7]);
	};
	await withNodes(2, scenario, { dht: false }, { ...systemClock, now: () => now, after });
});

test('a member with an old roster does not make a node believe that it was removed while another is down', async () => {
	const scenario = async (lagging, dead, listed) => {
		await connectAll([lagging, dead, listed]);
		await dead.mesh.stop();
		lagging.mesh.setMembers([]);
		const before = listed.connected.length;
		await until('several refusals', () => listed.connected.length > before + 3);
		assert.equal(listed.mesh.isRefused(), false);
	};
	await withNodes(3, scenario, { dht: false });
});
