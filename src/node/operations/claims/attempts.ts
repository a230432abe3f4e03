/**
 * An attempt is one prover's work on one partition, from its claim until the proof or the release of the lease. Each
 * prover builds the log of its own attempts from the node's events, in memory. `claims --detail` collects the logs.
 */
import { z } from 'zod';
import { isPosterError } from '../../../domain/errors.ts';
import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import { safeText } from '../../../text/safe-text.ts';
import { text, u53 } from '../../base/messaging/bounds.ts';
import { query } from '../../base/messaging/fields.ts';
import type { Queries } from '../../base/messaging/queries.ts';
import type { ControlEvent } from '../../base/runtime/event-hub.ts';
import { effectiveRoles, type Member } from '../../monitoring/observations/members/members.ts';

/** Keeps a prover's whole log within one response. */
const ERROR_CHARS = 240;
/** For the same reason, older attempts forget their holders once the log has this many. */
const HOLDERS_KEPT = 16_384;

/** A member that delivered vanilla proofs. `found` is a `HowFound`, to which later releases may add values. */
const Holder = z.object({ id: text, found: text });
type Holder = z.infer<typeof Holder>;

/** Carries ages instead of dates, because the members' clocks may differ. */
const AttemptReport = z.object({
	work: text,
	/** The number of the lease, which rises when the partition is claimed again. */
	term: u53,
	ageMs: u53,
	elapsedMs: u53,
	/** `running`, `proven`, `expired` if the prover vanished, or the reason for which it released the lease. */
	state: text,
	error: text.nullable(),
	holders: z.array(Holder).max(limits.rosterPeers).optional(),
});
type AttemptReport = z.infer<typeof AttemptReport>;

/** The request is the greatest age of interest. */
export const ATTEMPTS = query('attempts', 'members', u53, z.array(AttemptReport).max(limits.attemptsKept));

export interface Attempt extends Omit<AttemptReport, 'ageMs'> {
	readonly node: string;
	readonly holders?: (Holder & { readonly name: string })[];
	readonly startedWallMs: number;
	/** The age of the prover's last heartbeat, for a running or expired attempt. */
	readonly silentMs: number | null;
}

export interface ClaimDetail {
	/** Includes attempts that a restarted prover has forgotten. */
	readonly attempts: number;
	readonly lastError: string | null;
	/** Oldest first. */
	readonly log: readonly Attempt[];
}

interface OwnAttempt extends Omit<AttemptReport, 'ageMs' | 'elapsedMs'> {
	readonly startedAt: number;
	endedAt: number | null;
	holders: Holder[];
}

const START_EVENTS: readonly string[] = ['claim', 'takeover', 'hedge'];
const UPDATE_EVENTS: readonly string[] = ['holder', 'proof-failed', 'release'];
const FAILED_STATES: readonly string[] = ['failed', 'unverified', 'incomplete'];

export class AttemptLog {
	readonly #self: NodeId;
	readonly #clock: Clock;
	readonly #isRunning: (work: string) => boolean;
	readonly #attempts: OwnAttempt[] = [];

	constructor(self: NodeId, clock: Clock, isRunning: (work: string) => boolean) {
		this.#self = self;
		this.#clock = clock;
		this.#isRunning = isRunning;
	}

	onEvent({ type, facts: { work, term, peer, reason, cause, message, found } }: ControlEvent): void {
		if (typeof work !== 'string') return;
		const now = this.#clock.now();
		if (START_EVENTS.includes(type)) {
			const times = { startedAt: now, endedAt: null };
			this.#attempts.push({ work, term: Number(term), state: 'running', error: null, holders: [], ...times });
			this.#trim();
		}
		const isProven = type === 'result-stored' && peer === this.#self;
		if (!isProven && !UPDATE_EVENTS.includes(type)) return;
		const attempt = this.#attempts.findLast((known) => known.work === work);
		if (attempt === undefined || attempt.endedAt !== null) return;
		if (type === 'holder') {
			attempt.holders.push({ id: String(peer), found: String(found) });
			return;
		}
		if (type === 'proof-failed') {
			attempt.error = safeText(String(message)).slice(0, ERROR_CHARS);
			return;
		}
		// The proof is stored or the lease is released, and either ends the attempt.
		attempt.endedAt = now;
		attempt.state = isProven ? 'proven' : String(reason);
		const error = attempt.error === null ? String(cause) : `${cause}: ${attempt.error}`;
		attempt.error = FAILED_STATES.includes(attempt.state) ? error : null;
	}

	#trim(): void {
		if (this.#attempts.length > limits.attemptsKept) this.#attempts.shift();
		let count = 0;
		for (const attempt of this.#attempts.toReversed()) {
			count += attempt.holders.length;
			if (count > HOLDERS_KEPT) attempt.holders = [];
		}
	}

	clearErrors(works: readonly string[]): void {
		for (const attempt of this.#attempts) if (works.includes(attempt.work)) attempt.error = null;
	}

	report(maxAgeMs: number): AttemptReport[] {
		const now = this.#clock.now();
		return this.#attempts
			.filter(({ startedAt }) => now - startedAt <= maxAgeMs)
			.map(({ startedAt, endedAt, ...attempt }) => ({
				...attempt,
				// If a peer's result is better, this node's finished proof causes no event. Such an attempt shows as `lost`.
				state: endedAt === null && !this.#isRunning(attempt.work) ? 'lost' : attempt.state,
				ageMs: now - startedAt,
				elapsedMs: (endedAt ?? now) - startedAt,
			}));
	}
}

/** Asks every prover. For one that does not answer, the leases in its last heartbeat stand in. */
export async function collectAttempts(
	{ queries, clock }: { readonly queries: Queries; readonly clock: Clock },
	members: readonly Member[],
	maxAgeMs: number,
): Promise<ReadonlyMap<string, ClaimDetail>> {
	const ask = async (member: Member): Promise<readonly AttemptReport[]> => {
		if (member.state === 'down' || member.profile === null) return leasesOf(member);
		try {
			return await queries.ask(member.id, ATTEMPTS, maxAgeMs, { timeoutMs: limits.reportAnswerMs });
		} catch (error) {
			if (!isPosterError(error)) throw error;
			return leasesOf(member);
		}
	};
	const names = new Map<string, string>(members.map(({ id, name }) => [id, name]));
	const attemptsOf = async (member: Member): Promise<readonly Attempt[]> =>
		(await ask(member)).map(({ ageMs, holders, ...attempt }) => ({
			...attempt,
			node: member.name,
			...(holders && { holders: holders.map((holder) => ({ ...holder, name: names.get(holder.id) ?? holder.id })) }),
			startedWallMs: Math.max(0, clock.wallMs() - ageMs),
			silentMs: attempt.state === 'running' || attempt.state === 'expired' ? member.silentMs : null,
		}));
	const provers = members.filter((member) => effectiveRoles(member).includes('prover'));
	const all = (await Promise.all(provers.map(attemptsOf))).flat().sort((a, b) => a.startedWallMs - b.startedWallMs);
	const byWork = Map.groupBy(all, ({ work }) => work);
	return new Map([...byWork].map(([work, log]) => [work, detailOf(log)]));
}

export function detailOf(log: readonly Attempt[]): ClaimDetail {
	const failed = log.findLast(({ error }) => error !== null);
	return {
		attempts: log.reduce((most, { term }) => Math.max(most, term), log.length),
		lastError: failed === undefined ? null : `${failed.node}: ${failed.error}`,
		log,
	};
}

function leasesOf({ record, state, silentMs }: Member): readonly AttemptReport[] {
	return (record?.leases ?? []).map(({ work, term, workSeconds }) => ({
		work,
		term,
		ageMs: workSeconds * 1000 + (silentMs ?? 0),
		elapsedMs: workSeconds * 1000,
		state: state === 'down' ? 'expired' : 'running',
		error: state === 'down' ? 'the node stopped responding' : null,
	}));
}
