import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runningText } from '../../../../src/cli/commands/start.ts';

test('the first node offers no loopback address to another machine, and says what to set', () => {
	// Any file that exists stands for the operator key.
	const home = { identity: { id: 'ID' }, paths: { root: '/home', operatorKey: import.meta.filename } };
	const text = (...hosts) =>
		runningText(
			home,
			hosts.map((host) => `${host}/tcp/4101`),
		);
	assert.match(text('/ip6/2001:db8::7', '/ip6/::1'), /4101\nTo add a machine.*\n.*--bootstrap \/ip6\/2001:db8::7\//);
	assert.match(text('/ip4/127.0.0.1'), /set \[network\] listen.*\nTo add a node on this machine/);
	assert.match(text('/ip4/127.0.0.1', '/ip4/172.17.0.1'), /set \[network\] listen.*\n.*\n.*--bootstrap \/ip4\/172\./);
});
