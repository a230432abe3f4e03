/**
 * Follows the events of the demo's nodes, and remembers who claimed, proved and sent each partition, and when. From
 * that, the demo tells which partitions a killed prover left behind, and how soon another one took them over.
 *
 * `work` is a partition's ID. A holder is a storage node from which a prover got vanilla proofs.
 */
import type { ClaimsReport, ControlEvent } from '../../node/entry/reports.ts';
import type { FoundHolder } from '../render/holders.ts';
import type { ClusterNode } from './cluster-node.ts';

const CLAIM_EVENTS: readonly string[] = ['claim', 'takeover', 'hedge'];

export interface ObservedClaim {
	readonly wallMs: number;
	readonly node: string;
	readonly work: string;
	readonly partition: number;
}

/** A lease is active until `endMs` is set. */
interface Lease extends ObservedClaim {
	endMs: number | undefined;
}

export class Observer {
	readonly #leases: Lease[] = [];
	/** Maps a work ID to the peer whose proof was stored first. */
	readonly #provers = new Map<string, string>();
	/** Each holder that has delivered, once for each way in which a prover found it. */
	readonly #holders = new Map<string, { readonly id: string; readonly found: string }>();
	readonly #signings = new Map<string, number>();
	readonly #inclusions = new Map<string, number>();

	take(event: ControlEvent, node: ClusterNode): void {
		const { work, peer, partition, found } = event.facts;
		if (typeof work !== 'string') return;
		if (CLAIM_EVENTS.includes(event.type) && typeof partition === 'number') {
			this.#leases.push({ wallMs: event.wallMs, node: node.name, work, partition, endMs: undefined });
		}
		if (event.type === 'release') this.#endLeases(node.name, event.wallMs, work);
		if (event.type === 'result-stored' && typeof peer === 'string' && !this.#provers.has(work)) {
			this.#provers.set(work, peer);
		}
		if (event.type === 'holder') this.#holders.set(`${peer}/${found}`, { id: String(peer), found: String(found) });
		if (event.type === 'sign') keepEarliest(this.#signings, work, event.wallMs);
		if (event.type === 'included') keepEarliest(this.#inclusions, work, event.wallMs);
	}

	/**
	 * Time from the first signature to the first observed inclusion, or undefined if either is missing. It excludes the
	 * wait for the deadline to open.
	 */
	submitMs(work: string): number | undefined {
		const signed = this.#signings.get(work);
		const included = this.#inclusions.get(work);
		return signed === undefined || included === undefined ? undefined : included - signed;
	}

	/** The nodes that have delivered vanilla proofs, and how the provers found them. */
	holders(nodes: Iterable<ClusterNode>): readonly FoundHolder[] {
		const seen = [...this.#holders.values()];
		return [...nodes].flatMap(({ name, home }) =>
			seen.filter(({ id }) => id === home.identity.id).map(({ found }) => ({ name, found })),
		);
	}

	/** Returns the ID of the peer whose proof was stored first. */
	prover(work: string): string | undefined {
		return this.#provers.get(work);
	}

	/** A prover's lease ends before its proof reaches the reporting node. In between, the partition keeps its last row. */
	withoutGaps(report: ClaimsReport, previous: ClaimsReport | undefined): ClaimsReport {
		const claims = report.claims.map((row) => {
			const isInTransit = row.phase === 'open' && this.#provers.has(row.work);
			if (!isInTransit) return row;
			return previous?.claims.find(({ work }) => work === row.work) ?? row;
		});
		return { ...report, claims };
	}

	/**
	 * Ends a killed node's leases and returns those without a proof. This uses the node's own events, because peers may
	 * notice its death before its claim.
	 */
	died(node: string, wallMs: number): readonly ObservedClaim[] {
		return this.#endLeases(node, wallMs)
			.filter(({ work }) => !this.#provers.has(work))
			.sort((a, b) => a.partition - b.partition);
	}

	/** True if another node also held a lease on the partition at that time. */
	wasShared(work: string, wallMs: number, victim: string): boolean {
		return this.#leases.some(
			(lease) =>
				lease.work === work &&
				lease.node !== victim &&
				lease.wallMs < wallMs &&
				(lease.endMs === undefined || lease.endMs > wallMs),
		);
	}

	/** Returns another node's first claim at or after that time. */
	claimAfter(work: string, wallMs: number, victim: string): ObservedClaim | undefined {
		return this.#leases.find((claim) => claim.work === work && claim.node !== victim && claim.wallMs >= wallMs);
	}

	#endLeases(node: string, wallMs: number, work?: string): readonly Lease[] {
		const ended = this.#leases.filter(
			(lease) => lease.node === node && lease.endMs === undefined && (work === undefined || lease.work === work),
		);
		for (const lease of ended) lease.endMs = wallMs;
		return ended;
	}
}

function keepEarliest(times: Map<string, number>, work: string, wallMs: number): void {
	times.set(work, Math.min(wallMs, times.get(work) ?? wallMs));
}
