import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { configuredRoles, parseConfig } from '../../../src/node/config/config.ts';

const folder = join(import.meta.dirname, '../../../bootstrap');
const page = readFileSync(join(folder, 'README.md'), 'utf8');

test('bootstrap/README.md says what each file of the folder is for', () => {
	const unnamed = readdirSync(folder).filter((name) => name !== 'README.md' && !page.includes(`(${name})`));
	assert.deepEqual(unnamed, []);
});

test('a bootstrap node takes no role, whatever the roster gives it', () => {
	const file = join(folder, 'bootstrap.toml');
	assert.deepEqual(configuredRoles(parseConfig(readFileSync(file, 'utf8'), file)), []);
});

test('a worker that the kernel kills for memory takes no node with it', () => {
	assert.match(readFileSync(join(folder, 'poster-node.service'), 'utf8'), /^OOMPolicy=continue$/m);
});

test('containers come back after a reboot, at which their nodes end with exit code 0', () => {
	assert.match(readFileSync(join(folder, 'compose.yaml'), 'utf8'), /^ {2}restart: unless-stopped$/m);
});
