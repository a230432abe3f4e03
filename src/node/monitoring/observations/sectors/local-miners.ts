/**
 * Runs on a node that has a full node. It keeps a `MinerWatch` for each miner that the node follows, and answers the
 * members' queries about those miners.
 *
 * Invariant: while the node cannot read a miner, it refuses to answer from a state that it knows to be outdated, as
 * long as another chain node is reachable.
 *
 * Example: this node's full node stops at epoch 100, and the node then gets a report of epoch 110 from chain node b.
 * It now answers queries with `chain-unreachable`, so members ask b. If b goes down, it answers from epoch 100 again.
 */

import { minerAddress } from '../../../../codec/chain/address.ts';
import type { TipSet } from '../../../../domain/chain/chain.ts';
import { PosterError } from '../../../../domain/errors.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import type { RequestOf, ResponseOf } from '../../../base/messaging/fields.ts';
import type { FullNodeWatch } from '../full-node/full-node-watch.ts';
import { explainUnseen } from './alarms/sector-advice.ts';
import type { ReportedAlarm } from './alarms/sector-alarms.ts';
import type { Health } from './api.ts';
import type { Copies } from './copies/copies.ts';
import { type MinerReport, MinerWatch, type WatchPorts } from './miner-watch.ts';
import { holdersOf } from './reports/holders.ts';
import { locateSector, selectSectors } from './reports/sector-search.ts';
import { type MinerAnswer, omitKnown } from './reports/summary-lists.ts';
import { COMMITMENTS, FAULTS, LOCATE, MINER, PARTITIONS, SELECT } from './wire.ts';

/** An older head at which polling the miner spares the full node. */
type CheapHead = (miner: ActorId) => TipSet | undefined;

export class LocalMiners {
	readonly fullNode: FullNodeWatch;
	readonly follows: (miner: ActorId) => boolean;
	readonly #ports: WatchPorts;
	readonly #cheapHead: CheapHead | undefined;
	/** A watch is created on first use. `fullNodeAlarms` removes those of miners that are no longer followed. */
	readonly #watches = new Map<ActorId, MinerWatch>();
	/** The miners whose last poll failed. A full node can deliver heads and still refuse reads. */
	readonly #failedPolls = new Set<ActorId>();
	/** By miner, the epoch of the report that `HealthMonitor` last accepted. It may be another chain node's report. */
	readonly #usedEpochs = new Map<ActorId, number>();

	constructor(ports: WatchPorts, fullNode: FullNodeWatch, follows: (miner: ActorId) => boolean, cheapHead?: CheapHead) {
		this.#cheapHead = cheapHead;
		this.#ports = ports;
		this.fullNode = fullNode;
		this.follows = follows;
		const { queries } = ports;
		queries.handle(
			MINER,
			async ({ miner, fresh, digests }) => omitKnown(await this.answer(miner, fresh), digests),
			({ summary }) => summary.paths,
		);
		queries.handle(PARTITIONS, (request) => this.#partitions(request));
		queries.handle(FAULTS, async ({ miner }) =>
			(await this.#latest(miner)).state.deadlines.flatMap(({ index: deadline, partitions }) =>
				partitions.flatMap(({ faulty, recovering }, partition) =>
					faulty.size === 0 ? [] : { deadline, partition, faulty, recovering },
				),
			),
		);
		queries.handle(COMMITMENTS, (request) => this.commitments(request));
		queries.handle(LOCATE, async ({ miner, sectors }) => {
			const { state } = await this.#latest(miner);
			return sectors.map((sector) => locateSector(state, this.#watch(miner).copies, sector));
		});
		queries.handle(SELECT, async ({ miner, ...request }) =>
			selectSectors(ports.clock, await this.#latest(miner), this.#watch(miner).copies, request),
		);
	}

	report(miner: ActorId): MinerReport | undefined {
		return this.follows(miner) ? this.#watches.get(miner)?.report : undefined;
	}

	copies(miner: ActorId): Copies | undefined {
		return this.report(miner) && this.#watch(miner).copies;
	}

	/** Whether this node's own full node gives an up-to-date state of the miner. */
	isCurrent(miner: ActorId): boolean {
		return this.follows(miner) && this.fullNode.isHealthy && !this.#failedPolls.has(miner);
	}

	noteUsed(miner: ActorId, epoch: number): void {
		this.#usedEpochs.set(miner, epoch);
	}

	recheckEpoch(miner: ActorId): number {
		return this.#watches.get(miner)?.recheckEpoch ?? -1;
	}

	/** The miner's summary and alarms. With `fresh` they are read now, and otherwise taken from the last poll. */
	async answer(miner: ActorId, fresh: boolean): Promise<MinerAnswer> {
		const { summary, alarms } = await (fresh ? this.#readNow(miner) : this.#latest(miner));
		return { summary, epochMs: this.#ports.members.epochMs(), alarms: [...alarms, ...this.fullNodeAlarms()] };
	}

	/**
	 * By miner, the parts of its report that can change a verdict or a notification. A change of these is announced to
	 * the mesh. The other counts are left out, because sealing changes them all the time.
	 */
	essentials(): ReadonlyMap<ActorId, unknown> {
		const alarmEssentials = (alarms: readonly ReportedAlarm[]): unknown =>
			alarms.map(({ code, subject, facts }) => [
				code,
				subject,
				facts.severity,
				facts.powerBytes,
				'recovering' in facts && facts.recovering,
			]);
		const ofFullNode = alarmEssentials(this.fullNodeAlarms());
		const essentialsOf = ({ summary, alarms }: MinerReport): unknown => [
			alarmEssentials(alarms),
			holdersOf(summary),
			Object.keys(summary.lostWith),
		];
		return new Map(
			this.#watches.entries().map(([miner, { report }]) => [miner, [ofFullNode, report && essentialsOf(report)]]),
		);
	}

	fullNodeAlarms(): readonly ReportedAlarm[] {
		for (const miner of this.#watches.keys()) if (!this.follows(miner)) this.#watches.delete(miner);
		return this.fullNode.alarms([...this.#watches.values()].flatMap(({ report }) => report?.summary ?? []));
	}

	/**
	 * Refreshes the miner's report. While the full node is unreachable, the last known head is used, so that a lost disk
	 * is still noticed.
	 */
	async poll(miner: ActorId): Promise<void> {
		const last = this.report(miner)?.state.head;
		const cheap = this.#cheapHead?.(miner);
		const head = cheap && last ? (cheap.height > last.height ? cheap : last) : (this.fullNode.head() ?? last);
		if (head === undefined || !this.follows(miner)) return;
		try {
			await this.#watch(miner).refresh(head, false);
			this.#failedPolls.delete(miner);
		} catch (error) {
			this.#failedPolls.add(miner);
			throw error;
		}
	}

	async checkUnlisted(health: Pick<Health, 'check'>): Promise<void> {
		await Promise.all([...this.#watches].map(([miner, watch]) => watch.checkUnlisted(health, miner)));
	}

	async checkViews(health: Pick<Health, 'check'>): Promise<void> {
		await Promise.all([...this.#watches].map(([miner, watch]) => watch.checkViews(health, miner)));
	}

	async commitments({ miner, sectors }: RequestOf<typeof COMMITMENTS>): Promise<ResponseOf<typeof COMMITMENTS>> {
		const { state, summary } = await this.#latest(miner);
		const { copies } = this.#watch(miner);
		const found = await this.#ports.chain.sectors(miner, sectors, state.head.key);
		return {
			proofType: summary.proofType,
			unseen: explainUnseen({ summary, copies, softwarePaths: this.#ports.members.softwarePaths(miner) }),
			sectors: found.map(({ number, commR }) => ({ number, commR, lastSeen: copies.lastSeen(number) })),
		};
	}

	async #partitions({ miner, deadline }: RequestOf<typeof PARTITIONS>): Promise<ResponseOf<typeof PARTITIONS>> {
		const { deadlines } = (await this.#latest(miner)).state;
		const found = deadlines[deadline];
		if (found === undefined) {
			throw new PosterError('unknown-deadline', `deadline ${deadline} does not exist`, {
				advice: `Deadlines are numbered 0 to ${deadlines.length - 1}.`,
			});
		}
		return found.partitions.map((sets, index) => ({ ...sets, proven: found.proven.has(index) }));
	}

	async #latest(miner: ActorId): Promise<MinerReport> {
		this.#refuseIfBehind(miner);
		return this.report(miner) ?? this.#readNow(miner);
	}

	async #readNow(miner: ActorId): Promise<MinerReport> {
		this.#refuseIfBehind(miner);
		return this.#watch(miner).refresh(await this.#ports.chain.head(), true);
	}

	/** A member that gets a `chain-…` error tries the next chain node, and so reaches the one with the newer state. */
	#refuseIfBehind(miner: ActorId): void {
		const isBehind = (this.#usedEpochs.get(miner) ?? -1) > (this.report(miner)?.summary.epoch ?? -1);
		if (!isBehind || this.isCurrent(miner)) return;
		const isOnlyChainNode = this.#ports.members.chain(miner).length === 0;
		if (isOnlyChainNode) return;
		throw new PosterError('chain-unreachable', `the chain node has no current state of ${minerAddress(miner)}`, {
			advice: 'Run `poster-node alerts` for the fault of its full node.',
		});
	}

	#watch(miner: ActorId): MinerWatch {
		if (!this.follows(miner)) throw notFollowed(miner);
		const otherLiveSectors = (): number =>
			[...this.#watches].reduce((sum, [id, { report }]) => sum + (id === miner ? 0 : (report?.summary.live ?? 0)), 0);
		return this.#watches.getOrInsertComputed(miner, () => new MinerWatch(this.#ports, miner, otherLiveSectors));
	}
}

export function notFollowed(miner: ActorId): PosterError {
	return new PosterError('chain-unknown-miner', `the chain node does not follow ${minerAddress(miner)}`, {
		advice: 'Check its miners with `poster-node roster show`.',
	});
}
