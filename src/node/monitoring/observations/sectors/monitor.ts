/**
 * Gives every node the miners' summaries, sector alarms and metrics. They come from the node's own full node while
 * that works, and otherwise from another chain node.
 *
 * start.ts calls `poll` for each miner. It fetches the miner's "report", which is its summary and its alarms. Commands
 * and other checks use `read`, `ask` and `check`, which find a working chain node through `onChainNode`.
 *
 * Invariant: a miner's last report stays until another replaces it or the miner leaves the roster. So losing the chain
 * nodes does not clear an alarm.
 *
 * Example: a prover gets the report of f01000 at epoch 100 from chain node a, and raises its `sectors-at-risk`. When a
 * goes down, it asks b. When b goes down too, the alarm stays, and the summary keeps the epoch of b's last answer.
 */

import { isDeepStrictEqual } from 'node:util';
import { minerAddress } from '../../../../codec/chain/address.ts';
import { Bitfield } from '../../../../domain/bitfield.ts';
import { setBounded } from '../../../../domain/collections/bounded-map.ts';
import { expected, PosterError } from '../../../../domain/errors.ts';
import type { ActorId, NodeId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import { ALARMS, CODES, type Facts } from '../../../../domain/monitoring/alarms.ts';
import type { AskOptions, Query } from '../../../base/messaging/queries.ts';
import type { Needs } from '../../../base/node-base.ts';
import type {
	CheckOptions,
	CheckResult,
	Health,
	MinerState,
	MinerSummary,
	SectorProblem,
	StoreIdOf,
	Stores,
} from './api.ts';
import { type CheckerPorts, checkBatch, randomChallenge } from './checks/checker.ts';
import { Copies } from './copies/copies.ts';
import { sectorsByStore } from './copies/unindexed.ts';
import type { LocalMiners } from './local-miners.ts';
import { type MinerAnswer, restoreKnown } from './reports/summary-lists.ts';
import { COMMITMENTS, MINER } from './wire.ts';

export interface MonitorPorts extends CheckerPorts, Needs<'alarms' | 'clock' | 'metrics' | 'random'> {}

/** How long `pollWithBackoff` waits for a report, and the longest that it pauses afterwards. */
const BUSY_CHAIN_MS = 30_000;
/** The pause after a round of requests, as a multiple of the round's duration. */
const BACKOFF = 8;

/** The alarms that arrive in a chain node's report. */
const REPORTED_CODES = CODES.filter((code) => ALARMS[code].source === 'report');

const SECTOR_STATES = [
	['live', 'live'],
	['active', 'active'],
	['faulty', 'faulty'],
	['recovering', 'recovering'],
	['no_holder', 'noHolder'],
	['one_holder', 'oneHolder'],
	['at_risk', 'atRisk'],
] as const;

export class HealthMonitor implements Health, Stores {
	readonly ports: MonitorPorts;
	/** Undefined without a full node. */
	readonly local: LocalMiners | undefined;
	/**
	 * The last report that `poll` got for each miner. `version` is what the chain nodes had announced at that time, and
	 * polls are skipped while it stays the same. If it is undefined, the next poll fetches again.
	 */
	readonly #reports = new Map<ActorId, Omit<MinerAnswer, 'epochMs'> & { readonly version: string | undefined }>();
	/** The inventories that `stores` has fetched itself. They are kept so that its next call fetches only the changes. */
	readonly #copies = new Map<ActorId, Copies>();

	constructor(ports: MonitorPorts, local?: LocalMiners) {
		this.ports = ports;
		this.local = local;
	}

	summaries(): readonly MinerSummary[] {
		return this.ports.members.miners().flatMap((miner) => this.#reports.get(miner)?.summary ?? []);
	}

	state(miner: ActorId): MinerState | undefined {
		return this.local?.report(miner)?.state;
	}

	/**
	 * A node that follows the miner already has the inventories. Any other node fetches them from the storage nodes now.
	 */
	async stores(miner: ActorId, signal: AbortSignal, idOf?: StoreIdOf): Promise<ReadonlyMap<string, Bitfield>> {
		const { queries, members } = this.ports;
		const followed = this.local?.copies(miner);
		if (followed !== undefined) return sectorsByStore(followed, idOf);
		const copies = this.#copies.get(miner) ?? new Copies();
		setBounded(this.#copies, miner, copies, limits.rosterMiners);
		const request = { miner, speeds: false, fresh: false };
		await copies.poll(queries, request, members.storage(miner), members.machines(), signal);
		return sectorsByStore(copies, idOf);
	}

	runningPaths(miner: ActorId): ReturnType<Stores['runningPaths']> {
		const running = this.local?.copies(miner)?.inventories.filter(({ outage }) => outage === null) ?? [];
		return running.flatMap(({ member, paths }) => paths.map((path) => ({ ...path, node: member.name })));
	}

	async check(miner: ActorId, sectors: Bitfield, options: CheckOptions): Promise<CheckResult> {
		const { signal, randomness = randomChallenge(this.ports.random) } = options;
		const good: Bitfield[] = [];
		const problems: SectorProblem[] = [];
		const numbers = sectors[Symbol.iterator]();
		for (let from = 0; from < sectors.size; from += limits.manifestSectors) {
			signal.throwIfAborted();
			const length = Math.min(limits.manifestSectors, sectors.size - from);
			const request = { miner, sectors: Bitfield.of(Array.from({ length }, () => numbers.next().value as number)) };
			const found = await (this.#healthyLocal(miner)?.commitments(request) ??
				this.ask(COMMITMENTS, request, { signal }));
			const progress = (checked: number): void => options.progress?.(from + checked);
			const challenge = { miner, proofType: found.proofType, randomness };
			const result = await checkBatch(this.ports, challenge, found, { signal, progress });
			good.push(result.good);
			problems.push(...result.problems);
		}
		const passed = Bitfield.concat(good);
		return { good: passed, bad: sectors.subtract(passed), problems };
	}

	/** Has a chain node read the miner at its head. */
	async refresh(miner: ActorId): Promise<MinerSummary> {
		return (await this.read(miner, true)).summary;
	}

	/** Asks a chain node for the miner's summary and alarms. */
	read(miner: ActorId, fresh: boolean, options?: AskOptions): Promise<MinerAnswer> {
		const { members, queries } = this.ports;
		return this.onChainNode(miner, async (id) => {
			if (id === members.self && this.local !== undefined) return this.local.answer(miner, fresh);
			const lastReport = this.#reports.get(miner);
			const request = { miner, fresh, ...(lastReport?.digests && { digests: lastReport.digests }) };
			return restoreKnown(await queries.ask(id, MINER, request, options), lastReport);
		});
	}

	ask<A extends { miner: ActorId }, B>(query: Query<A, B>, request: A, options?: AskOptions): Promise<B> {
		return this.onChainNode(request.miner, (id) => this.ports.queries.ask(id, query, request, options));
	}

	/** Tries the miner's chain nodes, best first. Rejects with `chain-…`, or with a chain node's refusal. */
	async onChainNode<T>(miner: ActorId, run: (id: NodeId) => Promise<T>): Promise<T> {
		const { members } = this.ports;
		const thisNode = this.local?.follows(miner) ? [members.self] : [];
		const others = members.chain(miner);
		const errors: PosterError[] = [];
		for (const id of this.#healthyLocal(miner) ? [...thisNode, ...others] : [...others, ...thisNode]) {
			const answer = await run(id).catch(expected);
			if (!(answer instanceof PosterError)) return answer;
			if (!/^(chain-|stream-|query-unknown)/.test(answer.code)) throw answer;
			errors.push(answer);
		}
		throw (
			errors.find(({ code }) => code.startsWith('chain-')) ??
			new PosterError('chain-no-node', `no chain node answered for ${minerAddress(miner)}`, {
				cause: errors[0],
				advice: members.hasChain(miner)
					? 'Check with `poster-node nodes` that a chain node is up.'
					: 'The roster has no chain node for this miner. To add a full node in watch mode, see docs/adapters.md#without-a-full-node.',
			})
		);
	}

	/**
	 * Polls all miners on a member of a large mesh that only stores sectors or relays. One change notice makes all such
	 * members ask at once, which can overload a chain node. So each waits for a late answer instead of asking again, and
	 * then pauses in proportion to that wait.
	 */
	async pollWithBackoff(signal: AbortSignal): Promise<void> {
		const { clock } = this.ports;
		const startedMs = clock.now();
		await this.pollAll(signal);
		await clock.sleep(Math.min(BACKOFF * (clock.now() - startedMs), BUSY_CHAIN_MS), signal);
	}

	async pollAll(signal: AbortSignal): Promise<void> {
		const miners = this.ports.members.miners();
		await Promise.all(miners.map((miner) => this.poll(miner, signal, BUSY_CHAIN_MS).catch(expected)));
	}

	/** If no chain node answers, the last report stays. */
	async poll(miner: ActorId, signal: AbortSignal, timeoutMs: number = limits.healthAskMs): Promise<void> {
		const version = this.ports.members.reportVersion(miner);
		if (version !== undefined && version === this.#reports.get(miner)?.version) return;
		const failure = await this.local?.poll(miner).catch(expected);
		const isOnlyChainNode = this.local?.follows(miner) === true && this.ports.members.chain(miner).length === 0;
		const usesLocalReport = isOnlyChainNode || this.#healthyLocal(miner) !== undefined;
		const report = usesLocalReport ? this.local?.report(miner) : await this.read(miner, false, { signal, timeoutMs });
		if (report !== undefined) {
			const before = this.#reports.get(miner);
			// Chain nodes announce changes of alarms, but not of counts. If sectors are at risk without an alarm, as during a
			// restart, no notice will tell us when that ends. So we store no version, and keep polling.
			const hasRiskWithoutAlarm =
				report.summary.atRisk > sectorsInAlarms(report.alarms) && this.ports.members.storage(miner).length > 0;
			this.#reports.set(miner, { ...report, version: hasRiskWithoutAlarm ? undefined : version });
			this.local?.noteUsed(miner, report.summary.epoch);
			this.#setGauges(report.summary.miner, report.summary);
			if (!isDeepStrictEqual(report.alarms, before?.alarms)) this.raiseAlarms();
		}
		if (failure) throw failure;
	}

	/** Makes this node's alarms match the stored reports, after dropping those of miners that have left the roster. */
	raiseAlarms(): void {
		const miners = new Set(this.ports.members.miners());
		for (const miner of this.#reports.keys()) {
			if (!miners.has(miner) && this.#reports.delete(miner)) this.#setGauges(minerAddress(miner), undefined);
		}
		const all = [...this.#reports.values().flatMap(({ alarms }) => alarms), ...(this.local?.fullNodeAlarms() ?? [])];
		for (const code of REPORTED_CODES) {
			const reported = all.filter((alarm) => alarm.code === code);
			const bySubject = new Map(reported.map(({ subject, facts }) => [subject, facts as Facts<typeof code>]));
			this.ports.alarms.replace(code, bySubject);
		}
	}

	#healthyLocal(miner: ActorId): LocalMiners | undefined {
		return this.local?.isCurrent(miner) ? this.local : undefined;
	}

	/** The gauges of a removed miner drop to 0. */
	#setGauges(miner: string, summary: MinerSummary | undefined): void {
		const { metrics } = this.ports;
		for (const [state, key] of SECTOR_STATES)
			metrics.gauge('poster_miner_sectors', summary?.[key] ?? 0, { miner, state });
		metrics.gauge('poster_miner_sectors', summary?.precheck?.checked ?? 0, { miner, state: 'prechecked' });
		const { sectorSize = 0, atRisk = 0, faulty = 0, epoch = 0 } = summary ?? {};
		metrics.gauge('poster_miner_power_at_risk_bytes', atRisk * sectorSize, { miner });
		metrics.gauge('poster_miner_power_faulty_bytes', faulty * sectorSize, { miner });
		metrics.gauge('poster_miner_state_epoch', epoch, { miner });
	}
}

/**
 * How many of a summary's `atRisk` sectors have an alarm. An alarm with the step `attach` or an `outage` is left out.
 * It is about sectors that only the miner software cannot read, and `atRisk` does not count those.
 */
function sectorsInAlarms(alarms: MinerAnswer['alarms']): number {
	return alarms
		.filter(({ code }) => code === 'sectors-at-risk')
		.filter(({ facts }) => facts['step'] !== 'attach' && facts['outage'] === undefined)
		.reduce((sum, { facts }) => sum + Number(facts['count']), 0);
}
