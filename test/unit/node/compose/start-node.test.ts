import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StartOptions } from '../../../../src/node/base/config/start-options.ts';
import type { Services } from '../../../../src/node/compose/services.ts';
import { runNode } from '../../../../src/node/compose/start-node.ts';

test('a node that is stopped during its last startup step does not run', async () => {
	const reason = new Error('told to end');
	const options = { signal: AbortSignal.abort(reason) } as Partial<StartOptions> as StartOptions;
	await assert.rejects(runNode(options, {} as Services, new AsyncDisposableStack()), reason);
});
