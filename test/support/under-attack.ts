/** An honest pair with an echo protocol, and a hostile member connected to the first. The pair must still work after. */
import assert from 'node:assert/strict';
import { monoMs } from '../../src/domain/ids.ts';
import type { Clock } from '../../src/ports/clock.ts';
import { HostilePeer } from './fakes/hostile-peer.ts';
import type { TestNode } from './libp2p-nodes.ts';
import { connectAll, idOf, withNodes } from './libp2p-nodes.ts';
import { systemClock } from './system-clock.ts';

export const ECHO = '/poster/echo/1';
export const MAX_REQUEST = 1000;
const HOSTILE_SEED = 66;
/** Advances the pair's clock for quotas, bans and timeouts. */
type Pass = (ms: number) => void;

/**
 * For their quotas time stands still but for `pass`: what is a flood is so many, however fast the machine is and whatever
 * else it has to do. How much they allow as time goes by: test/unit/io/libp2p/limits/quota-rates.test.ts.
 */
export async function underAttack(
	work: (victim: TestNode, hostile: HostilePeer, pass: Pass) => Promise<void>,
): Promise<void> {
	let nowMs = 0;
	const clock: Clock = { ...systemClock, now: () => monoMs(nowMs) };
	const pass: Pass = (ms) => {
		nowMs += ms;
	};
	const pair = async (victim?: TestNode, friend?: TestNode): Promise<void> => {
		assert.ok(victim && friend);
		victim.streams.onCall(ECHO, MAX_REQUEST, async (_, request) => request);
		await connectAll([victim, friend]);
		const ids = [victim.id, friend.id, await idOf(HOSTILE_SEED)];
		victim.mesh.setMembers(ids.map((id) => ({ id, addresses: [] })));
		const hostile = await HostilePeer.connect(HOSTILE_SEED, victim.mesh.addresses()[0] ?? '');
		try {
			await work(victim, hostile, pass);
			const answer = await friend.streams.call(victim.id, ECHO, Uint8Array.of(5), {
				timeoutMs: 60_000,
				maxResponseBytes: 10,
			});
			assert.deepEqual([...answer], [5], 'others are served as before');
		} finally {
			await hostile.stop();
		}
	};
	await withNodes(2, pair, {}, clock);
}
