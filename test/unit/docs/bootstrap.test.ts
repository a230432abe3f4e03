import assert from 'node:assert/strict';
import { globSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { STATIC_UNIT } from '../../../scripts/static-unit.ts';
import { limits } from '../../../src/domain/limits.ts';
import { configuredRoles, parseConfig } from '../../../src/node/base/config/config.ts';
import { LOTUS_LATE_MS } from '../../../src/node/programs/lotus-miner/adapter/registration.ts';
import { residentCli } from '../../support/cli.ts';
import { assertKept, PROMISED } from '../../support/release.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

const folder = join(import.meta.dirname, '../../../bootstrap');
const page = readFileSync(join(folder, 'README.md'), 'utf8');

test('bootstrap/README.md links to every file in its directory', () => {
	const unnamed = readdirSync(folder).filter((name) => name !== 'README.md' && !page.includes(`(${name})`));
	assert.deepEqual(unnamed, []);
});

test('the bootstrap config enables no role', () => {
	const file = join(folder, 'bootstrap.toml');
	assert.deepEqual(configuredRoles(parseConfig(readFileSync(file, 'utf8'), file)), []);
});

test('the static unit is up to date (npm run docs)', () => {
	assert.equal(readFileSync(join(folder, 'poster-node.service'), 'utf8'), STATIC_UNIT);
});

test('.dockerignore admits what the images copy, and no home', () => {
	const rules = readFileSync(join(folder, '../.dockerignore'), 'utf8').match(/^[^#\n].*/gm);
	const text = ['Dockerfile', 'Dockerfile.cuda'].map((name) => readFileSync(join(folder, name), 'utf8')).join('');
	const copied = [...text.matchAll(/^COPY (?!--from)(.*) \S+$/gm)].flatMap(([, sources]) => sources.split(' '));
	assert.equal(rules[0], '*');
	assert.deepEqual(new Set(rules.filter((rule) => rule.startsWith('!'))), new Set(copied.map((path) => `!${path}`)));
});

test('systemd keeps the node running when a worker is OOM-killed', () => {
	assert.match(readFileSync(join(folder, 'poster-node.service'), 'utf8'), /^OOMPolicy=continue$/m);
});

test('systemd reloads the home that it starts', () => {
	const unit = readFileSync(join(folder, 'poster-node.service'), 'utf8');
	assert.equal(
		/^ExecReload=(.*)$/m.exec(unit)?.[1],
		/^ExecStart=(.*)$/m.exec(unit)?.[1].replace(' start ', ' reload '),
	);
});

test('systemd and Docker let a stopping node finish its open requests', () => {
	for (const [file, timeout] of [
		['poster-node.service', /^TimeoutStopSec=(\d+)$/m],
		['compose.yaml', /stop_grace_period: (\d+)s$/m],
	]) {
		const seconds = Number(timeout.exec(readFileSync(join(folder, file), 'utf8'))?.[1]);
		assert.ok(seconds * 1000 > limits.requestStopMs + LOTUS_LATE_MS, file);
	}
});

test('containers restart after a reboot although their nodes exited with code 0', () => {
	assert.match(readFileSync(join(folder, 'compose.yaml'), 'utf8'), /^ {2}restart: unless-stopped$/m);
});

test('the playbook still uses the promised variables and paths', () => {
	const files = globSync('ansible/**/*.yaml', { cwd: folder, exclude: ['**/inventory.example.yaml'] });
	const text = files.map((file) => readFileSync(join(folder, file), 'utf8')).join('\n');
	const code = text.replace(/^\s*#.*/gm, '');
	// A name before a colon is only a definition.
	const used = code.match(/\bposter_\w+\b(?!:)/g);
	const { variables, paths } = PROMISED.read('playbook');
	assertKept('variables', variables, used);
	assertKept(
		'paths',
		paths,
		paths.filter((path) => code.includes(path)),
	);
});

test('the playbook recognizes the nodes beside miner software, which it upgrades first', async (t) => {
	const playbook = readFileSync(join(folder, 'ansible/fleet.yaml'), 'utf8');
	const pattern = new RegExp(/'config show'.* grep -qE '(.*)'; then echo software/.exec(playbook)[1]);
	const home = temporaryFolder('poster-playbook-', t);
	for (const [config, isFirst] of [
		['[[miner_software]]\nprogram = "curio"\nminers = ["f01000"]', true],
		['[lotus_worker]\napi_info = ["a.b.c:/ip4/127.0.0.1/tcp/2345/http"]', true],
		['[prover]', false],
	]) {
		writeFileSync(join(home, 'config.toml'), config);
		const { code, stdout } = await residentCli('config', 'show', '--json', '--home', home);
		assert.deepEqual([code, pattern.test(stdout)], [0, isFirst], stdout);
	}
});
