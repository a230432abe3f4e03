import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodeId } from '../../../../../src/domain/ids.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { decodePeerAnswer, encodePeerAnswer } from '../../../../../src/io/libp2p/connections/peer-answer.ts';

test('a response lists every peer within its size limit, however long the addresses are', () => {
	const longest = (end: number): string => `/dns4/${end}`.padEnd(limits.multiaddrChars, 'x');
	const peers = Array.from({ length: limits.connections + 1 }, (_, index) => ({
		id: nodeId(`${index}`.padEnd(limits.peerIdChars, 'x')),
		addresses: Array.from({ length: limits.peerAddresses + 1 }, (__, end) => longest(end)),
	}));
	const bytes = encodePeerAnswer({ clone: new Uint8Array(64), peers });
	assert.ok(bytes.byteLength <= limits.peerExchangeBytes, `${bytes.byteLength}`);
	const told = decodePeerAnswer(bytes).peers;
	assert.equal(told.length, limits.connections);
	assert.ok(told.every(({ addresses }) => addresses[0] === longest(0)));
});

test('a response includes all addresses of a typical member', () => {
	const addresses = Array.from({ length: 8 }, (_, end) => `/ip6/2001:db8:1234:5678:9abc:def0:1234:567${end}/tcp/4101`);
	const peers = [{ id: nodeId('x'.repeat(limits.peerIdChars)), addresses }];
	assert.deepEqual(decodePeerAnswer(encodePeerAnswer({ clone: null, peers })), { clone: null, peers });
});
