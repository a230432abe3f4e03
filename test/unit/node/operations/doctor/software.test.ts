import assert from 'node:assert/strict';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { checkSoftware } from '../../../../../src/node/operations/doctor/software.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';

test('sector files that only the miner software ignores are named', async () => {
	const store = temporaryFolder('poster-ignored-');
	for (const folder of ['sealed', 'cache/s-t01000-1', 'cache/s-t01000-2'])
		mkdirSync(join(store, folder), { recursive: true });
	const files = ['sealed/s-t01000-1', 'cache/s-t01000-1/p_aux', 'cache/s-t01000-1/t_aux', 'cache/s-t01000-2/p_aux'];
	for (const file of [...files, 'sealed/s-t01000-2', 'sectorstore.json']) writeFileSync(join(store, file), 'x');
	symlinkSync('s-t01000-1', join(store, 'sealed/s-t01000-3'));
	const warnedFiles = async (program: string) => {
		const config = {
			storage: { paths: [store] },
			minerSoftware: [{ program, miners: [1000], api: [], fullNodes: [] }],
		};
		const findings = await Array.fromAsync(checkSoftware({ config }, {}));
		return findings.flatMap(({ status, message }) => (status === 'warn' ? message.split(`${store}/`).slice(1) : []));
	};
	assert.deepEqual(await Promise.all(['curio', 'damocles', 'lotus'].map(warnedFiles)), [
		['sealed/s-t01000-3'],
		['cache/s-t01000-2'],
		[],
	]);
});
