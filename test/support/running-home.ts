/** Runs the nodes of a test file's homes as processes. Those that still run after its last test are killed. */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { after } from 'node:test';
import { homePaths } from '../../src/node/base/home/home.ts';
import type { StatusReport } from '../../src/node/operations/control/api.ts';
import { CLI_MAIN } from './cli.ts';

const children: ChildProcess[] = [];
after(() => {
	for (const child of children) child.kill('SIGKILL');
});

/** Starts the node of a home and waits until it runs. */
export async function started(
	home: string,
	onStderr?: (text: string) => void,
): Promise<ChildProcess & { told: () => string }> {
	const child = spawn(process.execPath, [CLI_MAIN, 'start', '--home', home, '--json'], {
		stdio: ['ignore', 'pipe', 'pipe'],
	});
	children.push(child);
	let told = '';
	child.stderr.setEncoding('utf8').on('data', (text: string) => {
		told += text;
		onStderr?.(text);
	});
	const [line] = await once(child.stdout, 'data');
	assert.equal(JSON.parse(String(line)).event, 'started', told);
	return Object.assign(child, { told: () => told });
}

export async function status(home: string): Promise<StatusReport> {
	const { url, token } = JSON.parse(await readFile(homePaths(home).control, 'utf8'));
	const response = await fetch(`${url}/status`, { headers: { authorization: `Bearer ${token}` } });
	return (await response.json()) as StatusReport;
}
