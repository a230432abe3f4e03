/** Exit codes: what a script or a supervisor can rely on. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EXIT, exitCodeOf } from '../../../../src/cli/process/exit.ts';
import { PosterError } from '../../../../src/domain/errors.ts';
import { listenError } from '../../../../src/miner-protocols/listen.ts';
import { fileError } from '../../../../src/node/base/home/files.ts';

const CODES: Readonly<Record<keyof typeof EXIT, readonly string[]>> = {
	ok: [],
	// A restart by the supervisor may fix these.
	failed: [
		...['chain-unreachable', 'native-build', 'chain-rpc', 'demo-interrupted'],
		// The port may be released soon.
		...['port-in-use', 'control-address', 'mesh-listen', 'home-in-use', 'store-locked'],
		// Disk space may be freed, and at boot a driver may load after the node.
		...['store-full', 'store-io', 'store-corrupt', 'prover-no-gpu'],
		// The disk with the parameters or a key file may be mounted late.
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
	refused: [
		'roster-signature',
		'roster-older',
		'not-in-roster',
		'control-token',
		'chain-permission',
		'key-mode',
		'recover-refused',
		'locate-refused',
	],
};

test('each error code maps to its exit code, and internal errors exit with 1', () => {
	for (const [kind, codes] of Object.entries(CODES)) {
		for (const code of codes) {
			assert.equal(exitCodeOf(new PosterError(code, 'why')), EXIT[kind as keyof typeof EXIT], code);
		}
	}
	assert.equal(exitCodeOf(new Error('a bug')), EXIT.failed);
	assert.equal(exitCodeOf('thrown'), EXIT.failed);
});

test('a temporary disk error exits with a code that allows a restart', () => {
	const home = (code: string) => fileError('/home/lock', Object.assign(new Error(code), { code }));
	for (const code of ['ENOSPC', 'EDQUOT', 'EIO', 'EROFS']) assert.equal(exitCodeOf(home(code)), EXIT.failed, code);
	assert.equal(exitCodeOf(home('EACCES')), EXIT.home);
});

test('a supervisor restarts a node whose listen address is not up yet', () => {
	const error = listenError('curio.listen', '192.0.2.1:9820', new Error('listen EADDRNOTAVAIL: address not available'));
	assert.deepEqual([error.code, exitCodeOf(error)], ['config-invalid', EXIT.failed]);
});
