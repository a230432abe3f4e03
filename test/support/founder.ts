/** Creates homes through the CLI, as an operator would. */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { homePaths } from '../../src/node/base/home/home.ts';
import { residentCli } from './cli.ts';

/** An arbitrary key address that never signs. */
export const SENDER = 'f134buwikwmjplvsoy67d26ypp6q5ekhu7qap6hwq';

/** Runs a command, asserts success and returns its output. */
export async function succeeds(...args: readonly string[]): Promise<string> {
	const { code, stdout, stderr } = await residentCli(...args);
	assert.equal(code, 0, `${args.join(' ')}: ${stdout} ${stderr}`);
	return stdout;
}

/** Makes the home of a new mesh that proves for f01000. */
export async function found(home: string, ...more: readonly string[]): Promise<void> {
	const mesh = ['--network', 'testing', '--miner', 'f01000', '--sender', SENDER];
	await succeeds('init', '--home', home, ...mesh, ...more);
}

/** Writes a config without roles that listens on a free local port, followed by `options`. */
export async function configured(home: string, options = ''): Promise<void> {
	await writeFile(homePaths(home).config, `[network]\nlisten = ["/ip4/127.0.0.1/tcp/0"]\n${options}`);
}
