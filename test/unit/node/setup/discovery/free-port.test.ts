import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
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

test('the port of a joining node is not chosen by another process, although nothing listens there yet', () => {
	const module = import.meta.resolve('../../../../../src/node/setup/discovery/free-port.ts');
	const choose = `console.log(String(await (await import('${module}')).freeListenAddress({}, true)));`;
	const second = `child_process.execFileSync(process.execPath, ['-e', ${JSON.stringify(choose)}], { stdio: 'inherit' })`;
	const ports = String(execFileSync(process.execPath, ['-e', choose + second]))
		.trim()
		.split('\n');
	assert.equal(new Set(ports).size, 2, String(ports));
});
