import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { get } from 'node:http';
import { join } from 'node:path';
import { test } from 'node:test';
import { bannerOf } from '../../../../../src/node/operations/dashboard/banner.ts';
import { serveDashboard } from '../../../../../src/node/operations/dashboard/server.ts';
import { DASHBOARD_POINTS, trendOf } from '../../../../../src/node/operations/dashboard/trend.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { silentLog } from '../../../../support/silent-log.ts';
import { host } from '../../../../support/system-host.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';

async function optionsFor(t) {
	const folder = temporaryFolder('poster-dashboard-', t);
	return {
		...host,
		file: join(folder, 'dashboard.json'),
		clock: new ManualClock(),
		log: silentLog,
		history: () => ({ totals: { landed: 0 }, rows: [] }),
	};
}

test('the banner shows the worst verdict, and a miner without sectors casts no doubt', () => {
	const safe = { state: 'safe' };
	const atRisk = { state: 'at-risk' };
	const unknown = (cause) => ({ state: 'unknown', cause });
	const level = (verdicts, incidents = []) => bannerOf(verdicts, incidents).level;
	assert.equal(level([safe, unknown('no-sectors')]), 'ok');
	assert.equal(level([safe], [{ severity: 'warning' }]), 'warning');
	assert.equal(level([safe, unknown('rehearsal-off')]), 'unknown');
	assert.equal(level([safe, unknown('rehearsal-off'), atRisk]), 'critical');
	for (const verdicts of [[], [unknown('no-sectors')]]) assert.equal(level(verdicts), 'unknown');
});

test('the banner has the most urgent cause, and the power and the time of all miners in that state', () => {
	const verdict = (miner, state, reason, powerBytes, leftMs) => ({ miner, state, reason, powerBytes, leftMs });
	const split = verdict('f04', 'unknown', 'A split.', 800, 1);
	const atRisk = [
		verdict('f01', 'at-risk', 'Debt.', null, null),
		verdict('f02', 'at-risk', 'A disk.', 100, 9),
		verdict('f03', 'at-risk', 'A disk.', 200, 5),
	];
	assert.partialDeepStrictEqual(bannerOf([split, ...atRisk], []), {
		reason: 'A disk. This affects f02 and f03. Another cause affects f01.',
		powerBytes: 300,
		leftMs: 5,
	});
	assert.partialDeepStrictEqual(bannerOf([split], []), { level: 'unknown', powerBytes: 800, leftMs: 1 });
	assert.deepEqual(Object.keys(bannerOf(atRisk.slice(0, 1), [])), ['level', 'title', 'reason']);
});

test('a safe banner names a critical alarm, and does not call it a warning', () => {
	const lost = { id: 'a', severity: 'critical', summary: 'A block was lost', subject: 'f01', scope: 'mesh' };
	for (const verdict of [{ state: 'safe', despite: 'A block was lost: f01' }, { state: 'safe' }]) {
		const { title, reason } = bannerOf([verdict], [lost]);
		assert.match(title, /critical/);
		assert.match(reason, /^A block was lost: f01\./);
	}
});

test('without a chain node the headline makes no claim about power', () => {
	for (const [state, incidents] of [
		['safe', []],
		['safe', [{}]],
		['unknown', []],
		['at-risk', []],
	]) {
		assert.match(bannerOf([{ state }], incidents).title, /^Your power/);
		assert.match(bannerOf([{ state, requestsOnly: true }], incidents).title, /^The mesh .* for requests/);
	}
});

test('a plot has a bounded number of points, and keeps the closest call and every miss', () => {
	const rows = Array.from({ length: 5000 }, (_, wallMs) => ({ wallMs, outcome: 'landed', marginMs: 900, gasUsed: 7 }));
	rows[1234].marginMs = 30;
	rows[4321] = { wallMs: 4321, outcome: 'missed', marginMs: null, gasUsed: null };
	const { points } = trendOf({ rows });
	assert.equal(points.length, DASHBOARD_POINTS);
	assert.partialDeepStrictEqual(points, [{ marginMs: 30 }, { marginMs: 900, gas: 7, missed: 1 }]);
});

test("data needs the token, a tunnel's Host header works, and only the page's files are served", async (t) => {
	await using dashboard = await serveDashboard(await optionsFor(t));
	const { origin, hash } = new URL(dashboard.url);
	const status = async (path, token) => {
		const headers = { host: 'localhost:9999', ...(token && { authorization: `Bearer ${token}` }) };
		const [response] = await once(get(origin + path, { headers }), 'response');
		return response.resume().statusCode;
	};
	assert.equal(await status('/api/trend/7', hash.slice(1)), 200);
	assert.equal(await status('/api/trend/7', '0'.repeat(32)), 401);
	assert.equal(await status('/api/snapshot'), 401);
	assert.equal(await status('/main.js'), 200);
	assert.equal(await status('/..%2Fserver.ts'), 404);
});

test('the URL survives a restart, and only a configured port that is taken stops the node', async (t) => {
	const options = await optionsFor(t);
	const first = await serveDashboard(options);
	await first[Symbol.asyncDispose]();
	await using second = await serveDashboard(options);
	assert.equal(second.url, first.url);
	await using moved = await serveDashboard(options);
	assert.notEqual(moved.url, first.url);
	await assert.rejects(serveDashboard({ ...options, address: new URL(first.url).host }), { code: 'port-in-use' });
	await writeFile(options.file, '{"tok');
	await using renewed = await serveDashboard(options);
	assert.notEqual(new URL(renewed.url).hash, new URL(first.url).hash);
});
