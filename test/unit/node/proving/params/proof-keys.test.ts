import assert from 'node:assert/strict';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { hex32 } from '../../../../../src/domain/ids.ts';
import { type Config, parseConfig } from '../../../../../src/node/base/config/config.ts';
import { readProofKeys, readWinningTypes } from '../../../../../src/node/proving/params/proof-keys.ts';
import { FakeVerifier } from '../../../../support/fakes/fake-prover.ts';
import { memoryLog } from '../../../../support/memory-log.ts';
import { madeKey, madeParameters } from '../../../../support/parameter-file.ts';
import { silentLog } from '../../../../support/silent-log.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';

const root = temporaryFolder('poster-keys-');
const PROOFS = `[proofs]\nparams = "${root}"\n`;

function config(text: string): Config {
	return parseConfig(text, join(root, 'config.toml'));
}

/** Writes a verifying key and its parameters, modified by `change`. */
async function putParameters(name: string, change = (bytes: Buffer): Buffer => bytes): Promise<void> {
	await writeFile(join(root, `${name}.vk`), madeKey(name).bytes);
	await writeFile(join(root, `${name}.params`), change(madeParameters(name).bytes));
}

test('an unreadable parameter folder is reported with its path and config key', async () => {
	await writeFile(join(root, 'file'), '');
	const cases = [
		['params', join(root, 'none'), 'does not exist'],
		['test_parameters', join(root, 'none'), 'does not exist'],
		['params', join(root, 'file'), 'cannot be read (ENOTDIR)'],
	] as const;
	for (const [option, folder, what] of cases) {
		const failed = readProofKeys(config(`[proofs]\n${option} = "${folder}"\n`), new FakeVerifier(), silentLog);
		const message = new RegExp(RegExp.escape(`${folder} ${what}`));
		const advice = new RegExp(`\\[proofs\\] ${option} to`);
		await assert.rejects(failed, { code: 'config-params', message, advice });
	}
});

test('a verifier needs only keys, and a prover also needs parameters', async () => {
	const { keysHash, proofTypes } = await readProofKeys(config(PROOFS), new FakeVerifier(), silentLog);
	assert.match(keysHash ?? '', /^[0-9a-f]{64}$/);
	assert.deepEqual(proofTypes, []);
	const prover = config(`[prover]\n${PROOFS}`);
	await assert.rejects(readProofKeys(prover, new FakeVerifier(), silentLog), { code: 'prover-no-params' });
	await putParameters('fake');
	assert.deepEqual((await readProofKeys(prover, new FakeVerifier(), silentLog)).proofTypes, [10]);
});

/** Adds WinningPoSt keys for 2 KiB and 32 GiB. */
function withWinningKeys(): FakeVerifier {
	const verifier = new FakeVerifier();
	verifier.keys = async () =>
		[0, 3, 10].map((type) => ({
			name: `key-${type}.vk`,
			proofType: type,
			sha256: hex32('fa'.repeat(32)),
			published: false,
		}));
	return verifier;
}

test('truncated or mismatched parameters are logged and disable only their own type', async () => {
	const bad = { 'params-truncated': cutOff, 'params-circuit': () => madeParameters('another').bytes };
	for (const [code, change] of Object.entries(bad)) {
		await putParameters('fake', change);
		const log = memoryLog();
		const alone = readProofKeys(config(`[prover]\n${PROOFS}`), new FakeVerifier(), log);
		await assert.rejects(alone, { code: 'prover-no-params' });
		assert.deepEqual(
			log.entries.map(({ level, facts }) => [level, Reflect.get(facts, 'code')]),
			[['error', code]],
		);
	}
	await putParameters('key-0', cutOff);
	await putParameters('key-3');
	const winning = config(`[prover]\n[winning]\n${PROOFS}`);
	assert.deepEqual((await readWinningTypes(winning, withWinningKeys(), silentLog)).provable, [3]);
	await Promise.all(['fake', 'key-0', 'key-3'].map((name) => rm(join(root, `${name}.params`))));
});

function cutOff(bytes: Buffer): Buffer {
	return bytes.subarray(0, -1);
}

test('WinningPoSt needs a verifying key to start and parameters for each configured size', async () => {
	await putParameters('key-0');
	const asker = config(`[winning]\n${PROOFS}`);
	await assert.rejects(readWinningTypes(asker, new FakeVerifier(), silentLog), { code: 'winning-no-key' });
	assert.deepEqual(await readWinningTypes(asker, withWinningKeys(), silentLog), { provable: [], verifiable: [0, 3] });
	const prover = config(`[prover]\n[winning]\n${PROOFS}`);
	assert.deepEqual((await readWinningTypes(prover, withWinningKeys(), silentLog)).provable, [0]);
	const large = config(`[prover]\n[winning]\nproof_types = ["winning-32GiB"]\n${PROOFS}`);
	await assert.rejects(readWinningTypes(large, withWinningKeys(), silentLog), { code: 'winning-no-params' });
	await putParameters('key-3');
	assert.deepEqual((await readWinningTypes(large, withWinningKeys(), silentLog)).provable, [3]);
	const withWinning = await readProofKeys(config(PROOFS), withWinningKeys(), silentLog);
	const { keysHash } = await readProofKeys(config(PROOFS), new FakeVerifier(), silentLog);
	assert.equal(withWinning.keysHash, keysHash, 'members with and without them do not differ');
	assert.throws(() => config('[winning]\nproof_types = ["window-2KiB"]'), { code: 'config-invalid' });
});
