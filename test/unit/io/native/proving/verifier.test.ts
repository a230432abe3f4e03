import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { NativeVerifier } from '../../../../../src/io/native/proving/verifier.ts';
import { fakeChild, WORKER } from '../fake-child.ts';

function verifierOf(t: TestContext, behaviour: string): NativeVerifier {
	const verifier = new NativeVerifier(fakeChild([process.execPath, WORKER, behaviour]).child);
	t.after(() => verifier.close());
	return verifier;
}

test('a verifier that cannot start says why, with the advice of its worker', async (t) => {
	const verifier = verifierOf(t, 'fatal');
	await assert.rejects(verifier.keys(), {
		code: 'verifier-unavailable',
		message: 'the verifier is unavailable: a published key',
		advice: 'another folder',
	});
});

test('a version mismatch is reported by keys() and makes verification unavailable', async (t) => {
	const verifier = verifierOf(t, 'refuses');
	await assert.rejects(verifier.keys(), { code: 'native-refused' });
	const verdict = verifier.verifySignature(1, new Uint8Array(20), new Uint8Array(1), new Uint8Array(65));
	await assert.rejects(verdict, { code: 'verifier-unavailable', message: /unknown option --own-dir/ });
});
