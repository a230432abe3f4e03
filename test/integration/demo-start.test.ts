import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { ClusterNode } from '../../src/cli/demo/cluster-node.ts';
import { ownCommand, Processes } from '../../src/cli/demo/processes.ts';
import { NOTHING_TO_DISCOVER } from '../support/cli.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

test("the demo reports a node's own reason for not starting", async (t) => {
	const folder = temporaryFolder('poster-demo-start-', t);
	const processes = new Processes(join(folder, 'logs'));
	t.after(() => processes.close());
	const root = join(folder, 'empty');
	const command = ownCommand('start', '--json', '--home', root);
	const child = await processes.start('one', command, { ...process.env, ...NOTHING_TO_DISCOVER });
	const { error } = JSON.parse(await child.firstLine);
	await assert.rejects(new ClusterNode('one', { paths: { root } }).runs(child), {
		message: `one did not start: ${error.message}`,
		advice: error.advice,
	});
});
