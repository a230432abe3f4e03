/** What scripts read: errors as JSON, the version, and output that cannot be written. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { CLI_MAIN, residentCli as cli } from '../../support/cli.ts';
import { ensureParams } from '../../support/native-fixtures.ts';
import { madeHome, newHome } from './homes.ts';

test('a closed stdout ends a command quietly, and a full disk fails it only if its result is lost', async () => {
	const home = await madeHome();
	const dir = await ensureParams();
	await writeFile(`${home}.toml`, `[proofs]\ntest_parameters = "${dir}"`);
	for (const [words, redirection, expected, message] of [
		['roster show --json', '| true', 0, /^$/],
		['roster show', '>/dev/full', 1, /^error: cannot write to standard output: ENOSPC.*\n$/],
		[`params fetch --config ${home}.toml --size 2KiB`, '>/dev/full', 0, /^warning: cannot write/],
		// It reports the first source's failure on stderr, and still tries the second.
		[`params fetch --for verify --dir ${home} --source /a --source /b --json`, '>&2 2>/dev/full', 1, /\/b: /],
	]) {
		const command = `set -o pipefail; "${process.execPath}" "${CLI_MAIN}" ${words} --home "${home}" ${redirection}`;
		const shell = spawn('bash', ['-c', command], { stdio: ['ignore', 'ignore', 'pipe'] });
		const [[code], complaint] = await Promise.all([once(shell, 'close'), text(shell.stderr)]);
		assert.match(complaint, message);
		assert.equal(code, expected, words);
	}
});

test('with --json a failure is one JSON object on stdout; with --verbose it shows its stack', async () => {
	const home = newHome();
	const json = await cli('start', '--home', home, '--json');
	assert.equal(JSON.parse(json.stdout).error.code, 'home-missing');
	assert.equal(json.code, 3);
	assert.match((await cli('--verbose', 'start', '--home', home)).stderr, /code: home-missing\n.*\n {4}at /);
});

test('with --json a wrong command line is one JSON object too, and nothing else', async () => {
	const wrong: readonly (readonly [args: readonly string[], message: RegExp, advice: RegExp])[] = [
		[['claims', '--wach', '--json'], /unknown option '--wach'/, /Did you mean --watch/],
		[['compute', '--deadline', 'x', '--json'], /'x' is invalid.*integer/, /--help/],
		[['frobnicate', '--json'], /unknown command 'frobnicate'/, /--help/],
		[['roster', 'add', '--json'], /'--id <peer id>' not specified/, /--help/],
		[['init', '--home', newHome(), '--json'], /init found no miner/, /Example/],
	];
	for (const [args, message, advice] of wrong) {
		const { code, stdout, stderr } = await cli(...args);
		assert.equal(code, 2, args.join(' '));
		assert.equal(stderr, '', args.join(' '));
		const { error } = JSON.parse(stdout);
		assert.equal(error.code, 'usage');
		assert.match(error.message, message);
		assert.match(error.advice, advice);
	}
});

test('the version is that of the package', async () => {
	const { version } = JSON.parse(await readFile(join(import.meta.dirname, '../../../package.json'), 'utf8'));
	assert.equal((await cli('--version')).stdout, `${version}\n`);
});
