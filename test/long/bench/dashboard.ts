/** The load time of the dashboard in Chromium, with 40 miners and a full history. Each run has a new server. */
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { parseArgs } from 'node:util';
import { limits } from '../../../src/domain/limits.ts';
import { launchBrowser, openPage } from '../../support/browser.ts';
import { pastRow, serveFleet } from '../../support/fleet-dashboard.ts';
import { median } from './measure.ts';

const DAYS = 90;
const { values } = parseArgs({ options: { runs: { type: 'string', default: '5' } } });

async function run(browser) {
	using folder = mkdtempDisposableSync(join(tmpdir(), 'poster-bench-'));
	const { dashboard, history, situation } = await serveFleet(folder.path, DAYS);
	await using _server = dashboard;
	// Each miner has lost a second partition in some of its deadlines, and further ones fill the history to its limit.
	const miners = situation.summaries.map(({ miner }) => miner);
	for (let index = 0; index < limits.historyRows - 48 * DAYS * miners.length; index++) {
		const outcome = index % 100 === 0 ? 'missed' : 'landed';
		history.add(pastRow(miners[index % 37], 1 + (index % (48 * DAYS)), { partition: 1, outcome }));
	}
	// A running node keeps its rows sorted.
	const { length: rows } = history.byTime();
	const delay = monitorEventLoopDelay();
	delay.enable();
	const { page } = await openPage(browser, new URL('uplot.css', dashboard.url).href);
	const section = (name) => page.getByRole('region', { name, exact: true });
	const time = async (step, shown) => {
		const startMs = performance.now();
		await step();
		// A locator alone would look again only after up to half a second.
		await page.waitForFunction((selector) => document.querySelector(selector), shown);
		return performance.now() - startMs;
	};
	const verdictMs = await time(() => page.goto(dashboard.url), '.overview dl');
	const wholeMs = verdictMs + (await time(() => undefined, 'main:has(.strip) canvas'));
	const press = (name) => () => section('History').getByRole('button', { name }).first().click();
	const ninetyDaysMs = await time(press('90 days'), '[aria-label=History]:has([aria-pressed=true]:last-child) canvas');
	const deadlineMs = await time(press(/deadline/), '[aria-label=Outcomes]');
	await page.close();
	delay.disable();
	return { rows, verdictMs, wholeMs, ninetyDaysMs, deadlineMs, longestTurnMs: delay.max / 1e6 };
}

await using browser = await launchBrowser();
const runs = [];
while (runs.length < Number(values.runs)) runs.push(await run(browser));
for (const name of Object.keys(runs[0])) {
	const all = runs.map((figures) => Math.round(figures[name]));
	process.stdout.write(`${name}: median ${median(all)}, from ${Math.min(...all)} to ${Math.max(...all)}\n`);
}
