import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PosterError } from '../../../src/domain/errors.ts';
import { registerSecret, safeJson, safeLines, safeText } from '../../../src/text/safe-text.ts';
import { fc } from '../../support/seeded.ts';

test('errors and log lines hide every kind of secret', () => {
	registerSecret('opaque-5ec2e7');
	for (const secret of [
		'eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9.eyJBbGxvdyI6WyJyZWFkIl19.5ec2e7',
		'5ec2e7:/ip4/127.0.0.1/tcp/1234/http',
		'https://user:5ec2e7@host/',
		'https://host/?a=1&api_key=5ec2e7',
		'7b2254797065223a5ec2e7',
		'{"Type":"bls","PrivateKey":"a/5ec2e7="}',
		'/key/swarm/psk/1.0.0/\n/base16/\n5ec2e7',
		'poster-invite.AAAAAAAAAAAAAAAA5ec2e7',
		'opaque-5ec2e7',
	]) {
		const text = `before\n${secret} after`;
		const { message, advice, stack } = new PosterError('usage', text, { advice: text });
		for (const shown of [message, advice, stack, JSON.parse(safeJson(JSON.stringify({ text }))).text]) {
			assert.doesNotMatch(shown, /5ec2e7/);
			assert.match(shown, /before\n.* after/s);
		}
	}
});

test('addresses, ids and placeholders are not secrets', () => {
	const text =
		'peer: /ip4/192.0.2.1/tcp/1/p2p/12D3KooWeyJQwoQpTCQoSU6VVCpJ at ws://h:1/rpc/v1, TOKEN:/ip4/… /mnt/données';
	assert.equal(safeLines(text), text);
});

test('no control character survives, and JSON stays valid', async () => {
	const unit = fc.constantFrom(...'\u001b\u009b\u202e\u0000\r\n\t"\\a@', '://', ':/ip4/');
	await fc.assert(
		fc.property(fc.string({ unit }), (text) => {
			assert.doesNotMatch(safeText(text), /[\p{Cc}\u202e]/u);
			assert.deepEqual(JSON.parse(safeJson(JSON.stringify([text]))), [safeLines(text)]);
		}),
		{ seed: 1 },
	);
});
