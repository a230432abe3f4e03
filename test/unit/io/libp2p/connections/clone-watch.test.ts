import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodeId } from '../../../../../src/domain/ids.ts';
import { CloneWatch } from '../../../../../src/io/libp2p/connections/clone-watch.ts';
import { readPrivateKey } from '../../../../../src/io/libp2p/libp2p-node.ts';
import { privateKeyOf } from '../../../../support/libp2p-nodes.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { systemClock } from '../../../../support/system-clock.ts';

const peer = nodeId('a member');

async function process(seed: number): Promise<{ watch: CloneWatch; reported: unknown[] }> {
	const reported: unknown[] = [];
	const key = readPrivateKey(await privateKeyOf(seed));
	return { watch: new CloneWatch(key, systemClock, (error) => reported.push(error.meta['seenBy'])), reported };
}

test('a signature from another process with the same identity proves a clone', async () => {
	const here = await process(1);
	const there = await process(1);
	const proof = await there.watch.proveTo(here.watch.instance);
	assert.ok(proof);
	assert.equal(await here.watch.seenBy(peer, proof), true);
	assert.deepEqual(here.reported, [peer]);
});

test('a signature for a previous run, by another key or of random bytes proves no clone', async () => {
	const earlier = await process(1);
	const now = await process(1);
	const stranger = await process(2);
	const other = await process(1);
	const proofs = [
		await other.watch.proveTo(earlier.watch.instance),
		await stranger.watch.proveTo(now.watch.instance),
		new Uint8Array(64),
	];
	for (const [index, proof] of proofs.entries()) {
		assert.ok(proof);
		assert.equal(await now.watch.seenBy(peer, proof), false, `proof ${index}`);
	}
	assert.deepEqual(now.reported, []);
});

test('a process never signs its own instance id', async () => {
	const { watch } = await process(1);
	assert.equal(await watch.proveTo(Uint8Array.from(watch.instance)), undefined);
});

test('a self-dial is not a clone even if its second handshake is seen late, but a single handshake is', async () => {
	const reported: unknown[] = [];
	const clock = new ManualClock();
	// Each timer fires late, so one that it sets also starts late.
	const pass = () => clock.advance(3_600_000);
	const key = readPrivateKey(await privateKeyOf(1));
	const watch = new CloneWatch(key, clock, (error) => reported.push(error.meta['seenBy']));
	for (let round = 0; round < 3; round++) {
		watch.met('outbound');
		pass();
		watch.met('inbound');
		pass();
		pass();
	}
	assert.deepEqual(reported, []);
	for (const direction of ['inbound', 'outbound'] as const) {
		watch.met(direction);
		pass();
		pass();
	}
	assert.deepEqual(reported, ['handshake', 'handshake']);
});
