import assert from 'node:assert/strict';
import { lstatSync, mkdirSync, mkdtempDisposableSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { lastChangeMs } from '../../../../../src/node/programs/lotus-miner/config-age.ts';

const LINKS = { repo: 'real', 'real/config.toml': '../current/config.toml', current: 'old' };

for (const [link, target] of Object.entries(LINKS)) {
	test(`a config counts as changed when the link ${link} on its way is set anew`, async () => {
		using folder = mkdtempDisposableSync(join(tmpdir(), 'config-age-'));
		const at = (name: string): string => join(folder.path, name);
		for (const name of ['real', 'old']) mkdirSync(at(name));
		writeFileSync(at('old/config.toml'), '');
		for (const [name, to] of Object.entries(LINKS)) symlinkSync(to, at(name));
		const before = await lastChangeMs(at('repo/config.toml'));
		// File times are coarse, so repeat until the clock has moved.
		while (lstatSync(at(link)).ctimeMs <= before) {
			rmSync(at(link));
			symlinkSync(target, at(link));
		}
		const changedMs = lstatSync(at(link)).ctimeMs;
		while (lstatSync(at('real')).ctimeMs <= changedMs) {
			writeFileSync(at('real/token'), '');
			rmSync(at('real/token'));
		}
		assert.equal(await lastChangeMs(at('repo/config.toml')), changedMs);
	});
}
