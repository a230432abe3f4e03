/** Runs `poster-node start` as a process that ends with the test. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { TestContext } from 'node:test';
import { CLI_MAIN, NOTHING_TO_DISCOVER } from './cli.ts';

/** `started` resolves once the node runs. `output` collects both streams. */
export function nodeProcess(t: TestContext, home: string, ...flags: readonly string[]) {
	const env = { ...process.env, ...NOTHING_TO_DISCOVER };
	const child = spawn(process.execPath, [CLI_MAIN, 'start', '--home', home, ...flags], { env });
	const closed = once(child, 'close');
	const stop = async (): Promise<void> => {
		child.kill();
		await closed;
	};
	t.after(stop);
	const started = Promise.race([once(child.stdout, 'data'), closed.then(() => assert.fail(node.output))]);
	const node = { child, started, stop, output: '' };
	for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (node.output += text));
	return node;
}
