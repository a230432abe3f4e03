import assert from 'node:assert/strict';
import { test } from 'node:test';
import { multiaddr } from '@multiformats/multiaddr';
import {
	HandshakeLimiter,
	REFUSED_HOSTS,
	REFUSED_PER_HOST,
	RefusedHosts,
} from '../../../../../src/io/libp2p/limits/handshake-limiter.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';

const { burst, perSecond } = REFUSED_PER_HOST;
const name = (host: number): string => `10.0.${host >> 8}.${host & 255}`;
const address = (host: number, port: number) => multiaddr(`/ip4/${name(host)}/tcp/${port}`);

test('a host with too many failed handshakes is blocked temporarily, on all ports', () => {
	const clock = new ManualClock();
	const hosts = new HandshakeLimiter(clock);
	for (let port = 1; port <= burst; port += 1) {
		assert.equal(hosts.allows(name(1)), true);
		hosts.refused(address(1, port));
	}
	assert.equal(hosts.allows(name(1)), false);
	assert.equal(hosts.allows(name(2)), true);
	clock.advance(1000 / perSecond);
	assert.equal(hosts.allows(name(1)), true);
});

test('a full table evicts the least recently refused host', () => {
	const hosts = new HandshakeLimiter(new ManualClock());
	for (let i = 0; i < burst; i += 1) hosts.refused(address(0, 1));
	for (let host = 1; host <= REFUSED_HOSTS * 2; host += 1) {
		hosts.refused(address(host, 1));
		hosts.refused(address(0, 1));
	}
	assert.equal(hosts.allows(name(0)), false);
});

test('an IPv4-mapped address counts as its IPv4 address', () => {
	const asked: string[] = [];
	const list = new RefusedHosts((host) => asked.push(host) > 2);
	assert.deepEqual(
		['10.0.0.1', '::ffff:10.0.0.1', 'fe80::1'].map((host) => list.check(host)),
		[false, false, true],
	);
	assert.deepEqual(asked, ['10.0.0.1', '10.0.0.1', 'fe80::1']);
});
