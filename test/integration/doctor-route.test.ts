/** A running node checks 40 miners and 2,000 paths of the settings in force. */
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Hono } from 'hono';
import { renderDoctor } from '../../src/cli/render/doctor.ts';
import { startDevnet } from '../../src/devnet/devnet.ts';
import { resolveConfig } from '../../src/node/base/config/config.ts';
import { startDoctor } from '../../src/node/operations/doctor/start.ts';
import { TagVerifier } from '../support/fakes/tag-verifier.ts';
import { startCurio } from '../support/programs/curio/real/cluster.ts';
import { silentLog } from '../support/silent-log.ts';
import { systemClock as clock } from '../support/system-clock.ts';

test('POST /doctor finds the one empty sender and the one missing path of a fleet', async (t) => {
	const root = await mkdtemp(join(tmpdir(), 'poster-doctor-route-'));
	const ids = Array.from({ length: 40 }, (_, i) => 1000 + i);
	const miners = ids.map((id) => ({ id, proofType: 10, sectors: [], ...(id === 1017 && { accountBalance: 1n }) }));
	const devnet = await startDevnet(
		{ miners, running: false, epochMs: 1000, dataDir: join(root, 'chain') },
		{ verifier: new TagVerifier(), clock, log: silentLog },
	);
	t.after(async () => {
		await devnet.close();
		await rm(root, { recursive: true });
	});
	const paths = Array.from({ length: 2000 }, (_, i) => join(root, `disk-${i}`));
	for (const path of paths.slice(0, -1)) mkdirSync(join(path, 'sealed'), { recursive: true });
	const chain = { url: devnet.url, token_file: join(root, 'chain/token-sign') };
	const curio = await startCurio(t, { miners: ids, machines: [{ storage: [] }] });
	const api = [`http://${curio.machines[0].hostPort}`];
	const software = { program: 'curio', miners: ids.map((id) => `f0${id}`), api, full_nodes: [devnet.url] };
	const current = await resolveConfig(
		{ chain, storage: { paths }, submitter: {}, miner_software: [software] },
		join(root, 'config.toml'),
	);
	const roster = {
		network: 'poster-devnet',
		miners: ids.map((miner) => ({ miner, sender: devnet.workers.get(miner).address })),
		peers: [{ id: 'self', name: 'one', roles: ['chain', 'storage', 'submitter'], slots: 0, miners: [] }],
	};
	const routes = new Hono();
	const node = {
		home: { identity: { id: 'self' }, paths: { root } },
		settings: { current },
		roster: () => roster,
		clock,
	};
	const workers = { keys: [{ proofType: 10 }], proofTypes: [], workers: { slots: [], builtIn: new Map() } };
	startDoctor({ ...node, ...workers, control: { routes } }, { summaries: () => [] });

	const { checks } = await (await routes.request('/doctor', { method: 'POST' })).json();
	const failed = checks.filter(({ status }) => status !== 'ok').map(({ check, miner, path }) => [check, miner ?? path]);
	assert.deepEqual(failed, [
		['sender', 'f01017'],
		['storage', paths.at(-1)],
	]);
	const text = renderDoctor(checks);
	assert.match(text, /^FAIL.*40 miners have no fee debt.*39 miners can send.*1999 paths are readable/s);
	assert.ok(text.split('\n').length <= 20, text);
});
