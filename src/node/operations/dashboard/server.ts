/**
 * The dashboard's listener. It has no route that changes anything, and the control API does not accept its token. All
 * data needs the token, so any Host header is allowed, as tunnels and proxies require.
 */

import { hash, randomBytes } from 'node:crypto';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { Hono } from 'hono';
import { bearerAuth } from 'hono/bearer-auth';
import { z } from 'zod';
import type { CoreReader } from '../../../core/reader.ts';
import { expected } from '../../../domain/errors.ts';
import { type ActorId, actorId, type DeadlineIndex, deadlineIndex } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { hostPort, parseListen } from '../../../miner-protocols/listen.ts';
import { readSecretFile, writeFileAtomic } from '../../base/home/files.ts';
import type { Needs } from '../../base/node-base.ts';
import type { History } from '../../monitoring/observations/history/history.ts';
import type { MinerSummary } from '../../monitoring/observations/sectors/api.ts';
import { fleetPaths } from '../../monitoring/observations/sectors/reports/fleet-paths.ts';
import type { DeadlineReport } from '../../monitoring/observations/sectors/reports/reports.ts';
import type { Blocks } from '../blocks/start.ts';
import type { DashboardApi } from './api.ts';
import { loadAssets } from './assets.ts';
import { blockTrendOf } from './block-trend.ts';
import { pastDeadlines, pastDetailOf } from './past.ts';
import { type Reports, snapshotOf } from './snapshot.ts';
import { trendOf } from './trend.ts';

/**
 * Every open page polls, and a large response takes long to build. So a response is cached for this long per partition
 * or history row in it, which bounds the dashboard's share of the CPU.
 */
const DASHBOARD_MS_PER_PARTITION = 6;
const DASHBOARD_MS_PER_ROW = 0.5;

export interface DashboardOptions extends Needs<'clock' | 'log' | 'http'> {
	/** Undefined for the loopback port of the previous run, or else a free one. */
	readonly address: string | undefined;
	/** The token and the port are kept here, so that an open page and a tunnel survive a restart. */
	readonly folder: string;
	readonly core: Pick<CoreReader, 'epoch' | 'longEpochMs'>;
	/** Each request for data waits for this. */
	readonly beforeRead?: () => Promise<void>;
	readonly reports: () => Reports;
	readonly summaries: () => readonly MinerSummary[];
	/** Rejects if no chain node answers. */
	readonly deadline: (miner: ActorId, index: DeadlineIndex) => Promise<DeadlineReport>;
	readonly history: History;
	readonly blocks: Blocks;
}

export interface Dashboard extends AsyncDisposable {
	/** The token is in the fragment, which stays out of proxy logs. */
	readonly url: string;
}

const DAY_MS = 86_400_000;
const Port = z.int().min(1).max(65_535);
/** Up to release 0.15, the token's file had the port too. */
const SavedToken = z.object({ token: z.hex().length(32), port: Port.optional() });

/** Rejects `port-in-use` and `config-invalid` for a configured address. */
export async function serveDashboard(options: DashboardOptions): Promise<Dashboard> {
	const { address, folder, log } = options;
	const { listen } = options.http;
	const load = <T>(name: string, schema: z.ZodType<T>): Promise<T | undefined> =>
		readSecretFile(join(folder, name), limits.keyFileBytes)
			.then((bytes) => schema.parse(JSON.parse(String(bytes))))
			.catch(() => undefined);
	const save = (name: string, value: unknown): Promise<void> =>
		writeFileAtomic(join(folder, name), `${JSON.stringify(value)}\n`, 0o600).catch((error: unknown) =>
			log.warn({ error }, `cannot save ${name}; the dashboard's URL will change at the next start`),
		);
	// A missing, damaged or exposed file is replaced with a new token. Deleting it is how an operator revokes the token,
	// so the port has its own file.
	const saved = await load('dashboard.json', SavedToken);
	const savedPort = await load('dashboard.port', Port);
	const token = saved?.token ?? randomBytes(16).toString('hex');
	const app = dashboardApp(options, token);
	const preferred = address ?? `127.0.0.1:${savedPort ?? saved?.port ?? 0}`;
	const listener = await listen(app, 'dashboard.address', preferred).catch((error: unknown) => {
		if (address !== undefined) throw error;
		// Another program may have taken the previous run's port.
		return listen(app, 'dashboard.address', '127.0.0.1:0');
	});
	const { port } = listener;
	const { host } = address === undefined ? listener : parseListen(address);
	if (saved === undefined) await save('dashboard.json', { token });
	if (port !== savedPort) await save('dashboard.port', port);
	const reachable = host === '0.0.0.0' || host === '::' ? hostname() : host;
	return { ...listener, url: `http://${hostPort(reachable, port)}/#${token}` };
}

function dashboardApp(
	{ clock, core, log, beforeRead, reports, summaries, deadline, history, blocks }: DashboardOptions,
	token: string,
): Hono {
	let assets: Awaited<ReturnType<typeof loadAssets>> | undefined;
	const app = new Hono();
	app.onError((error, context) => {
		if ('getResponse' in error) return error.getResponse();
		log.error({ error }, 'dashboard request failed');
		return context.text("The request failed. See the node's log.", 500);
	});
	app.use((context, next) => {
		context.header('cache-control', 'no-store');
		context.header('x-content-type-options', 'nosniff');
		return next();
	});
	app.use('/api/*', bearerAuth({ token }), async (_context, next) => {
		await beforeRead?.();
		return next();
	});
	app.use('/api/:route{trend|last-day|past}/*', (_context, next) => history.catchUp().then(next));
	const serveCached = <Path extends keyof DashboardApi>(
		path: Path,
		build: () => DashboardApi[Path],
		lifetimeMs: (value: DashboardApi[Path]) => number,
	): void => {
		let cached: { readonly json: string; readonly untilMs: number } | undefined;
		app.get(`/${path}`, (context) => {
			if (cached === undefined || clock.now() >= cached.untilMs) {
				const value = build();
				cached = { json: JSON.stringify(value), untilMs: clock.now() + lifetimeMs(value) };
			}
			return context.body(cached.json, 200, { 'content-type': 'application/json' });
		});
	};
	serveCached(
		'api/snapshot',
		() => snapshotOf(reports(), clock.wallMs()),
		({ partitions }) => Math.max(limits.dashboardSnapshotMs, partitions.length * DASHBOARD_MS_PER_PARTITION),
	);
	serveCached(
		'api/paths',
		() => fleetPaths(summaries()),
		() => limits.dashboardSnapshotMs,
	);
	app.get('/api/miner/:miner{[0-9]{1,15}}', (context) => {
		const summary = summaries().find(({ minerId }) => minerId === Number(context.req.param('miner')));
		if (summary === undefined) return context.notFound();
		return context.json({ ...summary, paths: fleetPaths([summary]) } satisfies DashboardApi['api/miner/:miner']);
	});
	for (const days of [1, 7, 90]) {
		serveCached(
			`api/trend/${days}`,
			() => trendOf(history.report({ sinceWallMs: clock.wallMs() - days * DAY_MS }), core.epoch()),
			({ totals }) => Object.values(totals).reduce((a, b) => a + b) * DASHBOARD_MS_PER_ROW,
		);
		serveCached(
			`api/blocks/${days}`,
			() => blockTrendOf(blocks({ sinceWallMs: clock.wallMs() - days * DAY_MS })),
			({ requests }) => requests * DASHBOARD_MS_PER_ROW,
		);
	}
	serveCached(
		'api/last-day',
		() => pastDeadlines(history.report({ sinceWallMs: clock.wallMs() - DAY_MS }).rows, core.epoch()),
		({ length }) => length * DASHBOARD_MS_PER_ROW,
	);
	app.get('/api/past/:miner/:close', (context) => {
		const { miner, close } = context.req.param();
		const rows = history.report({ miner }).rows.filter((row) => row.kind === 'post' && row.close === Number(close));
		const now = { wallMs: clock.wallMs(), epoch: core.epoch(), epochMs: core.longEpochMs() };
		return context.json(pastDetailOf(rows, history.events, now));
	});
	app.get('/api/deadline/:miner{[0-9]{1,15}}/:index{[0-9]{1,2}}', async (context) => {
		const { miner, index } = context.req.param();
		const read = (): Promise<DeadlineReport> => deadline(actorId(Number(miner)), deadlineIndex(Number(index)));
		const report = await Promise.try(read).catch(expected);
		const answer = report instanceof Error ? { error: report.message } : report;
		return context.json(answer satisfies DashboardApi['api/deadline/:miner/:index']);
	});
	app.get('/:name?', async (context) => {
		assets ??= await loadAssets();
		const asset = assets.get(context.req.param('name') ?? 'index.html');
		if (asset === undefined) return context.notFound();
		return context.body(asset.text, 200, {
			'content-type': asset.type,
			'content-security-policy': policyFor(asset.text),
		});
	});
	return app;
}

/** The page can load only its own files, and its only inline script is the import map. */
function policyFor(html: string): string {
	const importMap = /<script type="importmap">(.*?)<\/script>/s.exec(html)?.[1] ?? '';
	const scripts = `'self' 'sha256-${hash('sha256', importMap, 'base64')}'`;
	return `default-src 'self'; script-src ${scripts}; img-src data:; base-uri 'none'; form-action 'none'`;
}
