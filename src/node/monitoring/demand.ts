/**
 * Lets monitoring rest on a member whose results nobody reads. Fetching and judging every miner's report costs as much
 * as the site is large, and a large mesh consists mostly of members that only store sectors.
 *
 * Such a member rests unless it has a receiver or watches miner software. It then only publishes its own alarms, which
 * the members with a receiver notify. A command, a dashboard or a scraper wakes it, and waits until it has caught up.
 *
 * Invariant: no report comes from a resting member, and a member that notifies never rests.
 *
 * Example: a disk of storage-1 fails at 10:00. At 11:00 the operator types `status` on storage-2. That node fetches the
 * miners' reports, learns from a chain node that the incident began at 10:00, judges, and answers. It rests at 11:05.
 */
import { z } from 'zod';
import { expected } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import { minerSoftwareOf } from '../base/config/resolve/miner-software.ts';
import { list, text } from '../base/messaging/bounds.ts';
import { query } from '../base/messaging/fields.ts';
import type { Needs } from '../base/node-base.ts';
import { attachedPrograms } from '../programs/index.ts';
import type { OpenIncident } from './verdict/judge.ts';

/** A member stays awake for this long after a read. Prometheus calls a target stale after the same time. */
const AWAKE_MS = 300_000;
/**
 * Every route wakes the member, except these. They show no result of monitoring, so they need not wait until the member
 * has caught up. Our own commands still wake it, because they first read `/status`.
 */
const ROUTES_AT_REST = new Set(['/healthz', '/ext-prover', '/window-post', '/winning-post', '/drain', '/stop']);

const openIncident = z.object({ id: text, code: text, subject: text, sinceWallMs: z.number().min(0) });

/** The incidents that each member works out by itself. One that has rested cannot know when they began. */
export const OPEN_INCIDENTS = query('open-incidents', 'members', z.null(), list(openIncident, limits.queryItems));

export class Demand {
	/** Fetches every miner's report. The sector watch sets it. */
	fetchReports = async (): Promise<unknown> => undefined;
	/** Makes the first pass after a rest. Monitoring sets it. */
	resume = (_open: readonly OpenIncident[]): void => undefined;
	readonly #node: Needs<'clock' | 'core' | 'queries' | 'settings' | 'tasks'>;
	#readMs = -Infinity;
	#isResting = false;
	/** Set while the member catches up. It still counts as resting. */
	#waking: Promise<void> | undefined;

	/** Create it before any public route. */
	constructor(node: Needs<'clock' | 'control' | 'core' | 'queries' | 'settings' | 'tasks'>) {
		this.#node = node;
		// Every request passes through the public routes first, even one that needs the token.
		node.control.publicRoutes.use(async ({ req }, next) => {
			if (!ROUTES_AT_REST.has(req.path)) await this.read();
			return next();
		});
	}

	get isResting(): boolean {
		return this.#isResting;
	}

	/** False if nothing on this node needs the miners' reports or verdicts now. */
	get isWanted(): boolean {
		const { clock, core, settings } = this.#node;
		if (!core.hasQuietRoles() || clock.now() < this.#readMs + AWAKE_MS) return true;
		const config = settings.current;
		const { webhook, alertmanager, heartbeat } = config.alerts;
		const users = [webhook, alertmanager, heartbeat, minerSoftwareOf(config), attachedPrograms(config)];
		return users.flat().some((one) => one !== undefined);
	}

	/** Call this before showing the results of monitoring. */
	async read(): Promise<void> {
		// The sector watch drops its reports as soon as they are not wanted, which can be seconds before the next pass.
		if (!this.isWanted) this.#isResting = true;
		this.#readMs = this.#node.clock.now();
		await this.update();
	}

	/** Begins or ends the rest. Each pass calls this, which is how a reload or a new roster takes effect. */
	async update(): Promise<void> {
		if (!this.isWanted) this.#isResting = true;
		else if (this.#isResting) this.#waking ??= this.#wake();
		await this.#waking;
	}

	/** A command must not hang with the chain nodes. Without their answers, it shows the miners' states as unknown. */
	async #wake(): Promise<void> {
		const { clock, core, queries, tasks } = this.#node;
		const chainNodes = core.members('chain').filter(({ isReachable }) => isReachable);
		const open: OpenIncident[] = [];
		const asks = chainNodes.map(async ({ id }) => {
			const answer = await queries.ask(id, OPEN_INCIDENTS, null).catch(expected);
			if (!(answer instanceof Error)) open.push(...answer);
		});
		const caughtUp = Promise.all([...asks, this.fetchReports()]);
		await tasks.run('verdict/wake', async (signal) => {
			await Promise.race([caughtUp, clock.sleep(limits.healthAskMs, signal)]);
		});
		this.#waking = undefined;
		this.#isResting = false;
		this.resume(open);
	}
}
