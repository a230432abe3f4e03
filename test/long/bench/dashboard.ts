import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { launchBrowser, screenshot } from '../../support/browser.ts';
import { startBusyNode } from './busy-node.ts';

const { values } = parseArgs({ options: { 'open-seconds': { type: 'string', default: '30' } } });
const LOADS = 3;
const OPEN_MS = 1000 * Number(values['open-seconds']);

await using stack = new AsyncDisposableStack();
const { dashboard } = await startBusyNode(stack);
/** Each load skips ahead, so that it finds no cached response. */
let skippedMs = 0;
const url = await dashboard(() => performance.now() + skippedMs);
const browser = stack.use(await launchBrowser());
const page = await browser.newPage({ viewport: { width: 1280, height: 800 }, locale: 'en-US' });
page.setDefaultTimeout(120_000);
const devtools = await page.context().newCDPSession(page);
// CPU time shows the cost even on a busy machine. The node's share includes the browser's driver.
const cpuMs = ({ user, system }) => Math.round((user + system) / 1000);
for (let load = 0; load < LOADS; load++) {
	await page.goto('about:blank');
	skippedMs += 3_600_000;
	await devtools.send('Performance.enable', { timeDomain: 'threadTicks' });
	const cpu = process.cpuUsage();
	await page.goto(url);
	// The plots are drawn last.
	const drawn = await page.waitForFunction(() => document.querySelector('canvas') && Math.round(performance.now()));
	const { metrics } = await devtools.send('Performance.getMetrics');
	await devtools.send('Performance.disable');
	const pageCpuMs = Math.round(1000 * metrics.find(({ name }) => name === 'TaskDuration').value);
	console.log(
		JSON.stringify({ load, wallMs: await drawn.jsonValue(), pageCpuMs, nodeCpuMs: cpuMs(process.cpuUsage(cpu)) }),
	);
}
let requests = 0;
page.on('request', () => requests++);
const cpu = process.cpuUsage();
await sleep(OPEN_MS);
console.log(JSON.stringify({ requests, percentOfCore: (100 * cpuMs(process.cpuUsage(cpu))) / OPEN_MS }));
await screenshot(page, 'busy');
