import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { isPosterError } from '../../../../src/domain/errors.ts';
import type { ParameterFile } from '../../../../src/domain/proofs/parameters.ts';
import { inspectParameterFile } from '../../../../src/io/params/inspect.ts';
import { madeKey, madeParameters } from '../../../support/parameter-file.ts';
import { temporaryFolder } from '../../../support/temporary-folder.ts';

const root = temporaryFolder('poster-inspect-');
const made = madeParameters('right');
const key = madeKey('key');
const path = join(root, 'file');

async function verdict(file: ParameterFile, bytes: Uint8Array): Promise<string> {
	await writeFile(path, bytes);
	try {
		await inspectParameterFile(path, file, () => undefined, new AbortController().signal);
		return 'good';
	} catch (error) {
		if (!isPosterError(error)) throw error;
		return error.code;
	}
}

test('a file is checked for length, circuit and digest', async () => {
	const { bytes, entry } = made;
	assert.equal(await verdict(entry, bytes), 'good');
	assert.equal(await verdict(key.entry, key.bytes), 'good');
	assert.equal(await verdict(key.entry, key.bytes.subarray(0, -1)), 'params-truncated');
	for (const length of [0, 100, 3_076, 3_079, 100_000, bytes.length - 1]) {
		assert.equal(await verdict(entry, bytes.subarray(0, length)), 'params-truncated', `${length} bytes`);
	}
	const other = madeParameters('other').bytes;
	assert.equal(await verdict(entry, other), 'params-circuit');
	// A key of another length shifts the point counts.
	const shifted = Buffer.concat([other.subarray(0, 1_000), Buffer.alloc(2_100, 0xff), other.subarray(1_000)]);
	assert.equal(await verdict(entry, shifted), 'params-circuit');
	const damaged = Buffer.from(bytes);
	damaged.writeUInt8(damaged.readUInt8(500_000) ^ 1, 500_000);
	assert.equal(await verdict(entry, damaged), 'params-digest');
	assert.equal(await verdict(entry, Buffer.concat([bytes, Buffer.alloc(1)])), 'params-digest');
	assert.equal(await verdict(key.entry, madeKey('another').bytes), 'params-digest');
});

test('an absent file is reported as missing', async () => {
	const looking = inspectParameterFile(join(root, 'none'), made.entry, () => undefined, new AbortController().signal);
	await assert.rejects(looking, (error) => isPosterError(error, 'params-missing'));
});
