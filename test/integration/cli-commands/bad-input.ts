/** Command lines, configs and folders that a command refuses. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmod, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { program } from '../../../src/cli/program.ts';
import { homePaths } from '../../../src/node/base/home/home.ts';
import { CLI_MAIN, residentCli as cli } from '../../support/cli.ts';
import { SENDER } from '../../support/founder.ts';
import { address, madeHome, newHome, root } from './homes.ts';

const twice = (option: string, value: string): readonly string[] => [option, value, option, value];

/** Invalid invocations, with the expected exit code and stderr. */
const refused: readonly (readonly [args: (home: string) => readonly string[], code: number, names: RegExp])[] = [
	[() => ['clams'], 2, /Did you mean claims\?/],
	[() => ['compute'], 2, /--deadline/],
	[(home) => ['compute', '--home', home, '--deadline', '-1'], 2, /integer from 0/],
	[(home) => ['compute', '--home', home, '--deadline', '1', '--miner', 'f1abc'], 2, /Expected a miner address/],
	[() => ['init', '--home', newHome()], 2, /init found no miner/],
	[() => ['init', '--home', newHome(), '--miner', 'f01000', '--sender', 'f01000'], 2, /Expected an f1 or f3 address/],
	[() => ['init', '--home', newHome(), '--join', join(root, 'none')], 3, /does not exist/],
	[(home) => ['init', '--home', home, '--miner', 'f01000', '--sender', SENDER], 3, /already contains identity\.key/],
	[() => ['init', '--home', newHome(), '--join', root], 3, /is a directory\n.*regular file/],
	[() => ['init', '--home', '', '--miner', 'f01000', '--sender', SENDER], 2, /The path is empty/],
	[() => ['init', '--home', newHome(), ...twice('--miner', 'f01000'), ...twice('--sender', SENDER)], 2, /given twice/],
	[
		() => ['init', '--home', newHome(), '--miner', 'f01000', '--miner', 'f02000', ...twice('--sender', SENDER)],
		2,
		/given twice\n.*Each miner needs its own/,
	],
	[
		(home) => ['roster', 'miner', 'add', 'f02000', '--sender', SENDER, '--home', home],
		3,
		/already the sender for f01000\n.*Each miner needs its own/,
	],
	[(home) => ['start', '--home', home, '--config', '/dev/zero'], 3, /not a regular file\n/],
	[(home) => ['roster', 'network', '', '--home', home], 2, /Expected 1 to 64/],
	[
		(home) => ['roster', 'miner', 'add', 'f01000', '--sender', SENDER, '--home', home],
		3,
		/f01000 is already in the roster\n.*miner sender/,
	],
	[(home) => ['roster', 'miner', 'sender', 'f01000', 'f0100', '--home', home], 2, /Expected an f1 or f3 address/],
	[(home) => ['roster', 'invite', '--home', home, '--out', root, '--address', address], 3, /is a directory\n/],
	[
		() => ['devnet', '--dir', join(root, 'chain'), '--genesis', '/dev/zero'],
		1,
		/not a regular file\n.*embedded-chain\.md/,
	],
	[() => ['start', '--home', newHome()], 3, /is not initialized.*poster-node init.*demo --keep.*devnet/s],
	[(home) => ['start', '--home', home, '--config', '/none'], 3, /does not exist/],
	[(home) => ['start', '--home', home, '--bootstrap', '/ip4/127.0.0.1'], 2, /Expected a multiaddr/],
	[(home) => ['start', '--home', home, '--bootstrap', address.slice(0, -4)], 2, /peer id is incomplete/],
	[
		(home) => ['roster', 'invite', '--home', home, '--out', homePaths(home).operatorKey, '--address', address],
		3,
		/already exists and is not an invitation/,
	],
	[(home) => ['claims', '--home', home], 4, /no running node found in.*\n.*poster-node start/],
	[() => ['claims', '--home', newHome()], 4, /poster-node init.*--bootstrap.*demo --keep.*devnet/s],
	[(home) => ['status', '--home', home], 4, /no running node/],
	[(home) => ['roster', 'remove', 'nobody', '--home', home], 3, /no peer nobody\n.*op/],
	[
		(home) => ['roster', 'add', '--home', home, '--id', 'x', '--name', 'n', '--roles', 'prover'],
		3,
		/not an Ed25519 peer id/,
	],
	[
		(home) => ['roster', 'add', '--home', home, '--id', 'x', '--name', 'n', '--roles', 'provr'],
		2,
		/Expected one of chain,/,
	],
	[(home) => ['roster', 'set', 'op', '--home', home], 2, /no option to change was given\n.*roster set op --slots/],
	[(home) => ['roster', 'set', 'nobody', '--home', home, '--slots', '2'], 3, /no peer nobody\n.*op/],
	[(home) => ['roster', 'set', 'op', '--home', home, '--slots', '65'], 2, /integer from 0 to 64/],
	[(home) => ['roster', 'invite', '--home', home, '--out', join(root, 'x')], 2, /needs a bootstrap address/],
	[() => ['evaluate', '--from', join(root, 'broken')], 1, /storage\.json.*\n.*--storage/],
	[(home) => ['start', '--home', home, '--config', join(root, 'too-big.toml')], 1, /\n.*set \[proofs\] params/],
	[() => ['params', 'fetch', '--for', 'verify', '--home', newHome(), '--dir', '/dev/null/x'], 1, /\n.*pass --dir/],
	[(home) => ['params', 'verify', '--home', home, '--config', join(root, 'orphan.toml')], 1, /\n.*is mounted/],
];

/** The flags in the advice that the typed command lacks. A flag inside a quoted command belongs to that command. */
function foreignFlags(line: readonly string[], stderr: string): string[] {
	const typed = line.reduce((parent, word) => parent.commands.find((one) => one.name() === word) ?? parent, program());
	const flags = stderr.replace(/`.*?`|poster-node .*/g, '').match(/(?<= )--[a-z-]+/g) ?? [];
	return flags.filter((flag) => flag !== '--help' && !typed.options.some(({ long }) => long === flag));
}

test('bad input gives an exit code, a reason and advice that fits the command, without a stack trace', async () => {
	const home = await madeHome();
	await mkdir(join(root, 'broken'));
	await writeFile(join(root, 'broken/storage.json'), '{"StoragePaths": [{"Path": 1}]}');
	// /proc has no free space.
	await writeFile(
		join(root, 'too-big.toml'),
		'[prover]\n[proofs]\nfetch_on_start = true\nparams = "/proc"\nsources = ["/none"]',
	);
	await writeFile(join(root, 'orphan.toml'), 'extends = "/none/config.toml"');
	for (const [args, code, names] of refused) {
		const line = args(home);
		const result = await cli(...line);
		assert.equal(result.code, code, `${line.join(' ')}: ${result.stderr}`);
		assert.match(result.stderr, names);
		assert.doesNotMatch(result.stderr, /\n {4}at /, line.join(' '));
		assert.deepEqual(foreignFlags(line, result.stderr), [], result.stderr);
		assert.equal(result.stdout, '');
	}
});

test('fails immediately if the cache directory cannot be created', {
	skip: process.platform !== 'linux',
}, async (t) => {
	const { POSTER_NATIVE: _, ...env } = process.env;
	const devnet = spawn(process.execPath, [CLI_MAIN, 'devnet', '--json', '--dir', join(root, 'no-cache')], {
		env: { ...env, XDG_CACHE_HOME: '/proc/poster' },
	});
	t.after(() => devnet.kill('SIGKILL'));
	const [[code], answer] = await Promise.all([once(devnet, 'close'), text(devnet.stdout)]);
	assert.equal(code, 3);
	assert.equal(JSON.parse(answer).error.code, 'file-io');
});

test('a misspelled option, test parameters on mainnet or a world-readable key prevents startup', async () => {
	const home = newHome();
	await cli('init', '--home', home, '--miner', 'f01000', '--sender', SENDER);
	const config = join(home, 'config.toml');
	await writeFile(config, '[provr]\n');
	const misspelt = await cli('start', '--home', home);
	assert.equal(misspelt.code, 3);
	assert.match(misspelt.stderr, /unknown option or section "provr"; did you mean "prover"\?/);
	await writeFile(config, `[proofs]\ntest_parameters = "${root}"\n`);
	assert.match((await cli('start', '--home', home)).stderr, /test_parameters is refused on mainnet/);
	await chmod(join(home, 'identity.key'), 0o644);
	const open = await cli('start', '--home', home);
	assert.equal(open.code, 5);
	assert.match(open.stderr, /chmod 600/);
});

test('a benchmark is refused if the lock directory of a GPU slot is not writable', async () => {
	const home = await madeHome();
	const locks = join(root, 'locks');
	await mkdir(join(locks, 'bellman.gpu.lock'), { recursive: true });
	await writeFile(homePaths(home).config, `[prover]\nslots = [{ kind = "gpu", lock_dir = "${locks}" }]`);
	const { code, stderr } = await cli('bench', 'prove', '--home', home);
	assert.equal(code, 3, stderr);
	assert.match(stderr, /lock_dir: .*bellman\.gpu\.lock cannot be opened\n.*poster-node service --install/);
});
