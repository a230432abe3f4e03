/** What the operator reads and does in several steps of the guides. */
import assert from 'node:assert/strict';
import type { Interval } from '../../../src/node/monitoring/verdict/planning/maintenance.ts';
import { snippetOf } from '../../support/guides.ts';
import { until } from '../../support/until.ts';
import { type Deadline, MINER } from './chain.ts';
import type { Submission } from './judge.ts';
import type { Site } from './site.ts';

const POLL_MS = 1_000;
/** Two deadlines. */
const PATIENCE_EPOCHS = 120;
/** A deadline's challenge is known this many epochs before it opens. */
const CHALLENGE_LOOKBACK = 20;

export function log({ chain }: Site, text: string): void {
	console.log(`epoch ${chain.epochNow()}: ${text}`);
}

/** The notifications that the webhook has received. */
export function notifications({ receiver }: Site) {
	return receiver.requests.filter(({ url }) => url === '/webhook').map(({ body }) => body);
}

/** The guide's `[alerts]` section, with the URLs of our receiver. */
export function alertsConfig({ receiver }: Site): string {
	return snippetOf('watch', '[alerts]').replaceAll(/^(\w+)( = \[?")[^"]+/gm, `$1$2${receiver.url}/$1`);
}

export function isPage({ status, severity }): boolean {
	return status === 'firing' && severity === 'critical';
}

/** Finds a value in a command's output or a page. */
export function printed(text: string, pattern: RegExp): string {
	return pattern.exec(text)?.[0] ?? assert.fail(`${pattern} is not in:\n${text}`);
}

/** Types a command of poster-node or Lotus. Returns what it printed. */
export async function type(site: Site, line: string): Promise<string> {
	log(site, `$ ${line}`);
	return line.startsWith('poster-node ') ? site.operator.type(line) : site.programs.type(line);
}

export function waitFor(site: Site, what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
	return until(what, holds, PATIENCE_EPOCHS * site.chain.epochMs, POLL_MS);
}

export function untilSafe(site: Site, reason = /./): Promise<void> {
	return waitFor(site, `the miner is safe: ${reason}`, async () => {
		const [verdict] = (await site.operator.json('poster-node status')).verdicts;
		return verdict?.state === 'safe' && reason.test(verdict.reason);
	});
}

/** The first deadline that nobody has begun to prove. */
export async function nextDeadline({ chain }: Site): Promise<Deadline> {
	return chain.deadlineAfter(MINER, await chain.height());
}

/** The first deadline for which nobody can have sent a proof yet. */
export async function nextToOpen({ chain }: Site): Promise<Deadline> {
	return chain.deadlineAfter(MINER, (await chain.height()) - CHALLENGE_LOOKBACK);
}

/** Waits for the deadline's proofs, which must all come from `sender`. */
export async function landedBy(site: Site, deadline: Deadline, sender: string): Promise<readonly Submission[]> {
	const landed = await site.judge.untilLanded(deadline);
	for (const { from, partitions, epoch } of landed) {
		const when = `${deadline.close - epoch} epochs before the close`;
		log(site, `deadline ${deadline.index}: partitions ${partitions.join(', ')} from ${from.slice(0, 10)}, ${when}`);
		assert.equal(from, sender);
	}
	return landed;
}

/**
 * Waits until `maintenance` lets the miner software stop now, and types the mutes that it prints. With `deadline`, the
 * interval must last until that one needs it.
 * Returns the time at which the software must run again, or null if no deadline needs it.
 */
export async function beginMaintenance(site: Site, deadline?: Deadline): Promise<number | null> {
	const command = (minutes: number): string => `poster-node maintenance --software --minutes ${minutes}`;
	let interval: Interval | null = null;
	await waitFor(site, '`maintenance` allows the downtime', async () => {
		interval = (await site.operator.json(command(1))).interval;
		return interval?.startInMs === 0 && (!deadline || interval.endedBy?.deadline === deadline.index);
	});
	const { endWallMs } = interval;
	const minutes = endWallMs === null ? 1 : Math.floor((endWallMs - Date.now() - 2 * site.chain.epochMs) / 60_000);
	const answer = await type(site, command(Math.max(1, minutes)));
	log(site, printed(answer, /.* can be down from now.*/));
	for (const mute of answer.match(/poster-node alerts mute .*/g) ?? []) await type(site, mute);
	return endWallMs;
}
