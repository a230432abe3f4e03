import assert from 'node:assert/strict';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { surveyForEvaluation } from '../../../../../src/node/setup/evaluation/survey.ts';
import { NOTHING_TO_DISCOVER } from '../../../../support/cli.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';

test("a repo's storage is tested only for its own miner, and its full node for any", async (t) => {
	const repo = temporaryFolder('poster-survey-', t);
	await mkdir(join(repo, 'sealed'));
	await writeFile(join(repo, 'sealed/s-t01000-1'), Buffer.alloc(2048));
	await writeFile(join(repo, 'storage.json'), JSON.stringify({ StoragePaths: [{ Path: repo }] }));
	const env = { ...NOTHING_TO_DISCOVER, LOTUS_MINER_PATH: repo, FULLNODE_API_INFO: 'ws://daemon.invalid:1234' };
	for (const [miner, paths] of [
		[undefined, [repo]],
		[[2000, 1000], [repo]],
		[[2000], undefined],
	]) {
		const { findings } = await surveyForEvaluation({ miner }, env, join(repo, 'config.toml'));
		assert.deepEqual(findings.get('storage')?.paths, paths);
		assert.equal(findings.origin('fullNodes'), 'FULLNODE_API_INFO');
	}
});
