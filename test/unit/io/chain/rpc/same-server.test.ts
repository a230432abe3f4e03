import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isSameServer } from '../../../../../src/io/chain/rpc/same-server.ts';

test('the IPv4 and IPv6 addresses of this machine name one server, however they are written', () => {
	const interfaces = { lo: [{ address: '127.0.0.1' }], eth0: [{ address: '192.0.2.7' }, { address: '2001:db8::7' }] };
	const isLocal = (address) => isSameServer(address, 'localhost:1234', interfaces);
	for (const own of ['192.0.2.7:1234', '[::1]:1234', '[2001:db8::7]:1234', '/ip6/2001:DB8:0::7/tcp/1234/http'])
		assert.ok(isLocal(own), own);
	for (const other of ['[2001:db8::8]:1234', '[2001:db8::7]:2345']) assert.ok(!isLocal(other), other);
});
