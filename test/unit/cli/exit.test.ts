/** Exit codes: what a script or a supervisor can rely on. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EXIT, exitCodeOf } from '../../../src/cli/exit.ts';
import { PosterError } from '../../../src/domain/errors.ts';
import { fileError } from '../../../src/node/home/files.ts';

const CODES: Readonly<Record<keyof typeof EXIT, readonly string[]>> = {
	ok: [],
	// What another try may mend: a supervisor starts the node again.
	failed: [
		...['chain-unreachable', 'native-build', 'chain-rpc', 'demo-interrupted'],
		// Whoever has the port may be gone in a moment.
		...['port-in-use', 'control-address', 'mesh-listen', 'home-in-use', 'store-locked'],
		// A disk may have room again, a driver may come after the node when a machine boots.
		...['store-full', 'store-io', 'store-corrupt', 'prover-no-gpu'],
		// So may the disk with the proof parameters or a key file: until then its folder is missing or empty.
		...['config-path', 'config-params', 'prover-no-params', 'prover-no-key', 'winning-no-key', 'winning-no-params'],
	],
	usage: ['usage'],
	home: [
		...['config-invalid', 'home-missing', 'key-missing', 'key-bad', 'store-schema', 'file-io', 'file-too-long'],
		...['roster-bad', 'invite-bad', 'mesh-cloned', 'native-missing', 'native-no-cargo', 'native-refused'],
		...['native-no-nvcc'],
		...['prover-memory', 'prover-cores', 'node-open-files'],
	],
	notRunning: ['node-not-running'],
	refused: ['roster-signature', 'roster-older', 'not-in-roster', 'control-token', 'chain-permission', 'key-mode'],
};

test('a failure has the exit code of its kind; what is no error of the world has 1', () => {
	for (const [kind, codes] of Object.entries(CODES)) {
		for (const code of codes) {
			assert.equal(exitCodeOf(new PosterError(code, 'why')), EXIT[kind as keyof typeof EXIT], code);
		}
	}
	assert.equal(exitCodeOf(new Error('a bug')), EXIT.failed);
	assert.equal(exitCodeOf('thrown'), EXIT.failed);
});

test('a file that cannot be written for now is no reason for a supervisor to give the node up', () => {
	const home = (code: string) => fileError('/home/lock', Object.assign(new Error(code), { code }));
	for (const code of ['ENOSPC', 'EDQUOT', 'EIO', 'EROFS']) assert.equal(exitCodeOf(home(code)), EXIT.failed, code);
	assert.equal(exitCodeOf(home('EACCES')), EXIT.home);
});
