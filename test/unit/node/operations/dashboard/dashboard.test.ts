import assert from 'node:assert/strict';
import { once } from 'node:events';
import { rm, writeFile } from 'node:fs/promises';
import { get } from 'node:http';
import { join } from 'node:path';
import { test } from 'node:test';
import { History } from '../../../../../src/node/monitoring/observations/history/history.ts';
import { bannerOf } from '../../../../../src/node/operations/dashboard/banner.ts';
import { pastDeadlines } from '../../../../../src/node/operations/dashboard/past.ts';
import { serveDashboard } from '../../../../../src/node/operations/dashboard/server.ts';
import { DASHBOARD_POINTS, trendOf } from '../../../../../src/node/operations/dashboard/trend.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { historyRow } from '../../../../support/operations.ts';
import { silentLog } from '../../../../support/silent-log.ts';
import { host } from '../../../../support/system-host.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';

async function optionsFor(t) {
	const folder = temporaryFolder('poster-dashboard-', t);
	return {
		...host,
		folder,
		core: { epoch: () => 0 },
		clock: new ManualClock(),
		log: silentLog,
		history: new History(undefined, new ManualClock()),
	};
}

test('the banner shows the worst verdict, and a miner without sectors casts no doubt', () => {
	const safe = { state: 'safe' };
	const atRisk = { state: 'at-risk', causes: [] };
	const unknown = (cause) => ({ state: 'unknown', cause, causes: [] });
	const level = (verdicts, incidents = []) => bannerOf(verdicts, incidents).level;
	assert.equal(level([safe, unknown('no-sectors')]), 'ok');
	assert.equal(level([safe], [{ severity: 'warning' }]), 'warning');
	assert.equal(level([safe, unknown('rehearsal-off')]), 'unknown');
	assert.equal(level([safe, unknown('rehearsal-off'), atRisk]), 'critical');
	for (const verdicts of [[], [unknown('no-sectors')]]) assert.equal(level(verdicts), 'unknown');
});

test('the banner has the most urgent cause, and the power and the time of all miners in that state', () => {
	const verdict = (miner, state, reason, powerBytes, leftMs) => ({
		miner,
		state,
		reason,
		powerBytes,
		leftMs,
		causes: [`cause of ${miner}`],
	});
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
		incident: 'cause of f03',
	});
	assert.partialDeepStrictEqual(bannerOf([split], []), { level: 'unknown', powerBytes: 800, leftMs: 1 });
	assert.deepEqual(Object.keys(bannerOf(atRisk.slice(0, 1), [])), ['level', 'title', 'reason', 'incident']);
});

test('a safe banner names a critical alarm, and does not call it a warning', () => {
	const lost = { id: 'a', severity: 'critical', summary: 'A block was lost', subject: 'f01', scope: 'mesh' };
	const { title, reason } = bannerOf([{ state: 'safe' }], [lost]);
	assert.match(title, /critical/);
	assert.match(reason, /^A block was lost: f01\./);
});

test('without a chain node the headline makes no claim about power', () => {
	for (const [state, incidents] of [
		['safe', []],
		['safe', [{}]],
		['unknown', []],
		['at-risk', []],
	]) {
		assert.match(bannerOf([{ state, causes: [] }], incidents).title, /^Your power/);
		assert.match(bannerOf([{ state, causes: [], requestsOnly: true }], incidents).title, /^The mesh .* for requests/);
	}
});

test('a plot has a bounded number of points, and keeps the closest call and every miss', () => {
	const rows = Array.from({ length: 5000 }, (_, index) => historyRow(index, { marginMs: 900, gasUsed: 7 }));
	rows[1234].marginMs = 30;
	rows[2000].skipped = 2;
	rows[4321] = historyRow(4321, { outcome: 'missed', marginMs: null, gasUsed: null });
	const { points, troubles } = trendOf({ rows }, 0);
	assert.equal(points.length, DASHBOARD_POINTS);
	const at = (index) => ({ close: rows[index].close });
	assert.partialDeepStrictEqual(points, [
		{ marginMs: 30, worst: at(1234) },
		{ skipped: 2, worst: at(2000) },
		{ marginMs: 900, gas: 7, missed: 1, worst: at(4321) },
	]);
	assert.partialDeepStrictEqual(troubles, [at(4321), at(2000)]);
});

test('a deadline has the worst outcome of its partitions, and only skips on chain count', () => {
	const outcomeOf = (changes, epoch = 100) =>
		pastDeadlines(
			changes.map((change) => historyRow(0, change)),
			epoch,
		)[0]?.outcome;
	assert.equal(outcomeOf([{}, { outcome: 'posted', skipped: 9, postedSkips: 0 }]), 'on-chain');
	assert.equal(outcomeOf([{}, { outcome: 'posted', postedSkips: 1 }]), 'skips');
	assert.equal(outcomeOf([{ skipped: 1 }, { outcome: 'missed' }]), 'missed');
	assert.equal(outcomeOf([{}, { outcome: 'proven', skipped: 9 }]), 'unsettled');
	// It closes at epoch 60, and another partition may still turn out to be missed.
	assert.equal(outcomeOf([{}], 62), 'unsettled');
	assert.equal(outcomeOf([{ kind: 'request' }]), undefined);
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
	await writeFile(join(options.folder, 'dashboard.json'), '{"tok');
	await using renewed = await serveDashboard(options);
	assert.notEqual(new URL(renewed.url).hash, new URL(first.url).hash);
});

test('a port that is stored beside the token survives an upgrade, and then the revocation of that token', async (t) => {
	const options = await optionsFor(t);
	const file = join(options.folder, 'dashboard.json');
	const urlOfRun = async (folder) => {
		await using dashboard = await serveDashboard({ ...options, folder });
		return new URL(dashboard.url);
	};
	const { port, hash, href } = await urlOfRun(temporaryFolder('poster-dashboard-', t));
	await writeFile(file, JSON.stringify({ token: hash.slice(1), port: Number(port) }), { mode: 0o600 });
	assert.equal((await urlOfRun(options.folder)).href, href);
	await rm(file);
	const revoked = await urlOfRun(options.folder);
	assert.deepEqual([revoked.port, revoked.hash === hash], [port, false]);
});
