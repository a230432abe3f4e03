/** Which addresses of a member are dialled when none of them answers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { generateKeyPair } from '@libp2p/crypto/keys';
import type { Libp2p } from '@libp2p/interface';
import { peerIdFromPrivateKey } from '@libp2p/peer-id';
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr';
import type { AddressBook } from '../../../../../src/adapters/libp2p/connections/address-book.ts';
import { Dialer } from '../../../../../src/adapters/libp2p/connections/dialer.ts';
import { Membership } from '../../../../../src/adapters/libp2p/connections/membership.ts';
import { nodeId } from '../../../../../src/domain/ids.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { memoryLog } from '../../../../support/memory-log.ts';
import { memoryMetrics } from '../../../../support/memory-metrics.ts';
import { hurried } from '../../../../support/system-clock.ts';
import { until } from '../../../../support/until.ts';

const idOf = async () => peerIdFromPrivateKey(await generateKeyPair('Ed25519'));

test('dials rotate through all addresses and always include the one that worked last', async (t) => {
	const [self, peer] = [await idOf(), await idOf()];
	const id = nodeId(peer.toString());
	const at = (host: number): string => `/ip4/10.0.0.${host}/tcp/4101`;
	const configured = Array.from({ length: limits.peerAddresses }, (_, index) => at(index + 1));
	const worked = at(200);
	const dials: string[][] = [];
	const node: Partial<Libp2p> = {
		peerId: self,
		getConnections: () => [],
		getPeers: () => [],
		getMultiaddrs: () => [],
		peerStore: { merge: async () => ({ addresses: [] }) } as never,
		dial: (to) => {
			dials.push((to as Multiaddr[]).map(String));
			return Promise.reject(new Error('no answer'));
		},
	};
	const clock = hurried(1);
	const metrics = memoryMetrics();
	const membership = new Membership(clock, metrics);
	membership.replace([id]);
	const addressBook = { of: () => [multiaddr(worked)] } as unknown as AddressBook;
	const dialer = new Dialer({ node: node as Libp2p, membership, addressBook, clock, log: memoryLog(), metrics }, []);
	dialer.setMembers([{ id, addresses: configured }]);
	dialer.start();
	t.after(() => dialer.stop());
	const perDial = limits.dialMs / limits.dialAddressMs;
	const rounds = Math.ceil(configured.length / (perDial - 1));
	await until('each had its turn', () => dials.length >= rounds);
	const first = dials.slice(0, rounds);
	assert.ok(first.every((addresses) => addresses.length <= perDial && addresses[0] === `${worked}/p2p/${id}`));
	assert.equal(new Set(first.flat()).size, configured.length + 1);
});
