/** The real CLI parses the guides' commands, and the real loader their snippets. test/e2e/guides.test.ts runs them. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'smol-toml';
import { loadConfig } from '../../../src/node/base/config/config.ts';
import { cli } from '../../support/cli.ts';
import { applySnippet, blocksOf, GUIDES, guideCommands, needOf, PATH } from '../../support/guides.ts';
import { page } from '../../support/pages.ts';
import { parseOnly } from '../../support/parse-only.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

const SENDER = 'f1abjxfbp274xpdqcpuaykwkfb43omjotacm2p3za';
const pages = globSync('{*,guides/*}.md', { cwd: join(import.meta.dirname, '../../../docs') }).map((file) =>
	file.replace(/\.md$/, ''),
);
const snippets = pages.flatMap((name) => blocksOf(page(name), 'toml').map((text) => ({ name, text })));
/** Curio and Damocles capitalize their sections. */
const isForeign = (text: string) => /^\[+[A-Z]/.test(text);

test('the README leads through the guides in order, and they have under 6,000 words', () => {
	const readme = readFileSync(new URL('../../../README.md', import.meta.url), 'utf8');
	const path = readme.split('## Use it')[1].split('\n## ')[0];
	assert.deepEqual(
		[...path.matchAll(/\(docs\/(guides\/[\w-]+)\.md/g)].map(([, name]) => name),
		PATH,
	);
	assert.ok(PATH.map(page).join(' ').split(/\s+/).length < 6000);
});

test('among the pages for operators, only those on compatibility and upgrades name a release', () => {
	const naming = pages.filter((name) => /\b(releases?|before|older than) 0\.\d+\b(?! ?(s|FIL|GB)\b)/i.test(page(name)));
	assert.deepEqual(naming, ['compatibility', 'upgrades']);
});

test('the CLI accepts every poster-node command in the guides, and each other command has a stated need', () => {
	const commands = guideCommands();
	assert.ok(commands.length > 60);
	for (const command of commands) {
		const [name, ...words] = command
			.replace(/f3\w*…/, SENDER)
			.replace('--full-node …', '--full-node ws://127.0.0.1:1234/rpc/v1')
			.split(/\s+/);
		if (name === 'poster-node') parseOnly(words);
		else assert.ok(needOf(command), `no test runs or parses: ${command}`);
	}
});

test('the guides put commands and snippets only where these tests find them', () => {
	for (const name of GUIDES) {
		assert.doesNotMatch(page(name).replace(/```.*?```/gs, ''), /^ {4,}(\$ |poster-node |\[\w)/m, name);
		const languages = [...page(name).matchAll(/```(\w*)\n.*?```/gs)].map(([, language]) => language);
		for (const language of languages) assert.match(language, /^(sh|toml|yaml|json|text)$/, name);
	}
});

test('the snippets for Curio and Damocles are TOML, and the CLI accepts their arguments', () => {
	const tables = snippets
		.filter(({ text }) => isForeign(text))
		.flatMap(({ text }) => Object.values(parse(text)).flat());
	const provers = tables.filter(({ Bin }) => Bin === 'poster-node');
	assert.ok(provers.length > 0);
	for (const { Args } of provers) parseOnly(Args);
});

test('every config snippet can be applied to a config that init wrote', async (t) => {
	const root = temporaryFolder('poster-snippets-', t);
	// Later tests share this process, and must not find the address of a real lotus-miner in it.
	const { MINER_API_INFO = '' } = process.env;
	t.after(() => Object.assign(process.env, { MINER_API_INFO }));
	process.env.MINER_API_INFO = 'a.b.c:/ip4/127.0.0.1/tcp/2345/http';
	const files = {
		'mnt/sectors/sectorstore.json': '{}',
		'home/lotus/.lotusminer/storage.json': '{"StoragePaths":[{"Path":"/lotus"}]}',
		'srv/damocles/sector-manager.cfg': '[[Common.PersistStores]]\nPath = "/damocles"',
		'opt/my-prover': '',
		'usr/local/bin/damocles-worker': '',
		'usr/local/bin/poster-native-gpu': '',
	};
	const save = async (path: string, text: string) => {
		await mkdir(dirname(join(root, path)), { recursive: true });
		await writeFile(join(root, path), text);
	};
	for (const [path, text] of Object.entries(files)) await save(path, text);

	for (const roles of ['prover', 'prover,storage']) {
		const home = join(root, roles);
		const storage = roles.includes('storage') ? ['--storage', join(root, 'mnt/sectors')] : [];
		const machine = ['--miner', 'f01000', '--sector-size', '32GiB', '--roles', roles, ...storage];
		const { code, stderr } = await cli('init', '--home', home, ...machine);
		assert.equal(code, 0, stderr);
		const file = join(home, 'config.toml');
		const written = await readFile(file, 'utf8');
		const before = await loadConfig(file);
		await save('mnt/share/poster-node/config.toml', written);
		const ours = snippets.filter(({ text }) => !isForeign(text));
		assert.ok(ours.length > 10);
		for (const { name, text } of ours) {
			await t.test(`${name}.md, ${text.split(/\s/)[0]}, roles ${roles}`, async () => {
				const local = text.replaceAll(/"(?:~|(?=\/(?:home|mnt|opt|srv|usr)\/))/g, `"${root}`);
				// A config with `extends` is a whole file, and init wrote the one below it.
				await writeFile(file, local.startsWith('extends') ? local : applySnippet(written, local));
				assert.notDeepEqual(await loadConfig(file), before);
			});
		}
	}
});
