/** Headless Chromium, from `CHROMIUM` or the PATH. */
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { chromium } from 'playwright-core';

const executablePath =
	process.env['CHROMIUM'] ??
	(process.env['PATH'] ?? '')
		.split(delimiter)
		.flatMap((folder) => ['chromium', 'chromium-browser', 'google-chrome'].map((name) => join(folder, name)))
		.find(existsSync);

/** Options for a test that needs the browser. */
export const needsBrowser = { skip: executablePath === undefined && 'no browser: install Chromium or set CHROMIUM' };

const FLAGS = [
	'--disable-gpu',
	'--disable-quic',
	'--no-first-run',
	'--disable-background-networking',
	'--disable-component-update',
	'--disable-sync',
];

export function launchBrowser() {
	if (needsBrowser.skip) throw new Error(needsBrowser.skip);
	return chromium.launch({ executablePath, args: FLAGS });
}

/** `problems` collects exceptions, policy violations and requests to other origins. */
export async function openPage(browser, url) {
	const page = await browser.newPage({ viewport: { width: 1280, height: 800 }, locale: 'en-US' });
	page.setDefaultTimeout(120_000);
	const problems = [];
	page.on('pageerror', (error) => problems.push(error.stack));
	page.on('console', (message) => /Security Policy/.test(message.text()) && problems.push(message.text()));
	page.on('request', (request) => request.url().startsWith(new URL(url).origin) || problems.push(request.url()));
	await page.goto(url);
	return { page, problems };
}

/** Saves the page if `SCREENSHOTS` names a directory. */
export async function screenshot(page, name) {
	const folder = process.env['SCREENSHOTS'];
	if (folder !== undefined) await page.screenshot({ path: join(folder, `${name}.png`), fullPage: true });
}
