import assert from 'node:assert/strict';
import { isIP } from 'node:net';
import { test } from 'node:test';
import { freeListenAddress } from '../../../../../src/node/setup/discovery/free-port.ts';

test('a new node listens on IPv6 if that is the only way for other machines to reach it', async () => {
	for (const [addresses, expected] of [
		[['2001:db8::7'], true],
		[['2001:db8::7', '172.17.0.1'], true],
		[['2001:db8::7', '192.0.2.7'], false],
		[[], false],
	]) {
		const interfaces = {
			lo: [{ address: '127.0.0.1', family: 'IPv4', internal: true }],
			veth: [{ address: 'fe80::1', family: 'IPv6', scopeid: 2 }],
			others: addresses.map((address) => ({ address, family: `IPv${isIP(address)}` })),
		};
		assert.equal(/\/ip6\/::\//.test(String(await freeListenAddress(interfaces))), expected, String(addresses));
	}
});
