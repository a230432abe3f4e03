/** A prover fetches and checks a few sectors of each storage node, with fresh challenges. */

import { minerAddress } from '../../../../codec/chain/address.ts';
import { SECTOR_FAILURES, type VanillaRequest } from '../../../../codec/mesh/vanilla.ts';
import type { SectorFault } from '../../../../core/api.ts';
import type { MemberView } from '../../../../core/reader.ts';
import type { Diagnosis } from '../../../../domain/alarms.ts';
import { Bitfield } from '../../../../domain/bitfield.ts';
import { expected } from '../../../../domain/errors.ts';
import { type ActorId, type NodeId, sectorNumber } from '../../../../domain/ids.ts';
import { type PoStProofType, proofShape } from '../../../../domain/proof.ts';
import { withTimeout } from '../../../base/runtime/with-timeout.ts';
import type { Gatherer } from '../../../proving/gather/gatherer.ts';
import type { ProbeResult } from '../../../proving/gather/probe.ts';
import { randomChallenge } from '../sectors/checker.ts';
import type { Links } from './links.ts';
import { proofTypeOfMiner, provableMiners, type StepParts } from './parts.ts';
import { numbersOf, type SectorPools } from './sector-pools.ts';
import type { SpoolStep } from './spool-step.ts';
import type { Attempt, Problem, Step, StepResult } from './step.ts';
import { NO_COMMITMENT, randomSectors } from './stored-sectors.ts';

/** The sectors that all provers together fetch from one storage node in a round, unless that is under one each. */
export const REHEARSAL_SECTORS_PER_NODE = 48;
/** A sector that no node holds. Asking for it tests the stream and the vanilla worker when no real sector is known. */
const ABSENT_SECTOR = { number: sectorNumber(2 ** 32 - 1), commR: NO_COMMITMENT };
const NO_ANSWER = 'no answer';
/** Failures that show damage. The others may only mean that the sample is outdated, or that a disk is away. */
const DAMAGE: ReadonlySet<string> = new Set(['short', 'unreadable', 'failed']);

export interface StorageStepParts extends StepParts {
	readonly links: Links;
	readonly gatherer: Pick<Gatherer, 'probe' | 'isFetching'>;
	readonly spool: Pick<SpoolStep, 'folderProblems' | 'localProblems'>;
	readonly pools: SectorPools;
}

/** What a prover remembers about one storage node. */
interface Holder {
	member: MemberView;
	miners: readonly ActorId[];
	holdings: readonly unknown[];
	holdingsChangedMs: number;
	/** Counts the changes of the holdings that start a round. */
	changes: number;
	/** The miners take turns, because they share the link and the workers. */
	turns: number;
	/** The miners whose last sample failed, the oldest failure first. */
	readonly failures: Map<ActorId, Problem>;
	/** The miners that have not been sampled since another one failed. They may share its disk. */
	doubted: Set<ActorId>;
	isFailing: boolean;
	waitingSinceMs: number | undefined;
	/** Without a chain node nothing else tracks damaged sectors, so their challenge is repeated until it passes. */
	readonly damaged: Map<ActorId, VanillaRequest>;
}

export class StorageStep {
	readonly #parts: StorageStepParts;
	#holders = new Map<NodeId, Holder>();
	readonly #ownSamples = new Map<PoStProofType, VanillaRequest>();

	constructor(parts: StorageStepParts) {
		this.#parts = parts;
	}

	/** A member that is down has its own alarm. It is tested again as soon as it returns. */
	steps(): readonly Step[] {
		const { core, roster, links } = this.#parts;
		const miners = provableMiners(this.#parts);
		const running = miners.length === 0 ? [] : core.members('storage').filter((member) => links.isRunning(member));
		this.#holders = new Map(running.map((member) => [member.id, this.#update(member, miners)]));
		return [...this.#holders.values()]
			.filter((holder) => holder.miners.length > 0)
			.map((holder) => ({
				step: 'storage',
				target: holder.member.id,
				miners: holder.miners,
				inputs: [roster(), holder.changes, ...links.inputsOf(holder.member)],
				run: (attempt) => this.#run(holder, attempt),
			}));
	}

	/** The latest challenge that this node's own storage passed. */
	ownSample(proofType: PoStProofType): VanillaRequest | undefined {
		return this.#ownSamples.get(proofType);
	}

	#update(member: MemberView, proven: readonly ActorId[]): Holder {
		const { core, clock, settings } = this.#parts;
		const holdings = proven.map((miner) => core.holdingsOf(member.id, miner));
		const miners = proven.filter((_, index) => holdings[index] !== null);
		const holder = this.#holders.get(member.id) ?? newHolder(member, holdings);
		if (holdings.some((held, index) => held !== holder.holdings[index])) {
			// A node that keeps sealing changes its holdings all the time, and the regular rounds cover it.
			const quietMs = clock.now() - holder.holdingsChangedMs;
			if (quietMs >= settings.current.rehearsal.intervalEpochs * core.shortEpochMs()) holder.changes++;
			holder.holdingsChangedMs = clock.now();
		}
		return Object.assign(holder, { member, miners, holdings });
	}

	async #run(holder: Holder, attempt: Attempt): Promise<StepResult> {
		const { clock, gatherer } = this.#parts;
		holder.waitingSinceMs ??= clock.now();
		// A partition goes first, but not for ever, because it may be stuck on the fault that this step would find.
		const mayWait = !holder.isFailing && clock.now() - holder.waitingSinceMs < attempt.timeoutMs;
		if (gatherer.isFetching && mayWait) return 'later';
		holder.waitingSinceMs = undefined;
		const result = (await this.#linkProblems(holder, attempt)) ?? (await this.#sample(holder, attempt));
		if (result !== 'later') holder.isFailing = result.length > 0;
		return result;
	}

	/** Undefined if the link works. A sample cannot show that, because its request is much smaller than a partition's. */
	async #linkProblems({ member }: Holder, { signal }: Attempt): Promise<StepResult | undefined> {
		const facts = await this.#parts.links.test(member, signal);
		return facts === 'down' ? 'later' : facts && [{ code: 'storage-unreachable', subject: member.name, facts }];
	}

	/** Samples the doubted miners, the one whose turn it is and the failed ones, until one fails. */
	async #sample(holder: Holder, attempt: Attempt): Promise<StepResult> {
		const { miners, failures } = holder;
		const turn = miners[holder.turns++ % miners.length] as ActorId;
		for (const miner of new Set([...holder.doubted, turn, ...failures.keys()])) {
			const result = miners.includes(miner) ? await this.#fetch(holder, miner, attempt) : [];
			// A fault of the link or of this prover names no miner.
			if (result === 'later' || result.some((problem) => problem.miners === undefined)) return result;
			const [problem] = result;
			const isNew = !failures.delete(miner) && !holder.doubted.delete(miner);
			if (problem === undefined) continue;
			failures.set(miner, problem);
			if (isNew) holder.doubted = new Set(miners.filter((other) => !failures.has(other)));
			break;
		}
		return [...failures.values()].map((problem) => ({ ...problem, doubted: [...holder.doubted] }));
	}

	async #fetch(holder: Holder, miner: ActorId, attempt: Attempt): Promise<StepResult> {
		const { clock, gatherer, spool } = this.#parts;
		const unusable = await spool.folderProblems(attempt);
		if (unusable.length > 0) return unusable;
		// A slow chain node must not use up the time of the storage node.
		const search = { ...attempt, timeoutMs: attempt.timeoutMs / 3 };
		const request = await withTimeout(clock, search, (signal) => this.#request(holder, miner, signal));
		const peer = holder.member.id;
		const result = await withTimeout(clock, attempt, (signal) => gatherer.probe({ peer, request, signal }));
		const local = spool.localProblems(result);
		if (local.length > 0) return local;
		if (holder.member.self && result.ok.size === request.sectors.length)
			this.#ownSamples.set(request.proofType, request);
		if (result.streamError === 'stream-busy') return 'later';
		const facts = this.#streamFacts(holder, result);
		if (facts === undefined) return this.#sectorProblems(holder, request, result, search);
		const { name } = holder.member;
		return [{ code: 'storage-unreachable', subject: name, facts: { ...facts, node: name } }];
	}

	async #request(holder: Holder, miner: ActorId, signal: AbortSignal): Promise<VanillaRequest> {
		const { core, settings, random, pools, proofTypes } = this.#parts;
		const [{ member }, damaged] = [holder, holder.damaged.get(miner)];
		const repeated = damaged && pools.stillHeld(member.id, miner, damaged);
		if (repeated !== undefined) return repeated;
		const pool = await pools.of(member.id, miner, signal);
		const challenge = { miner, randomness: randomChallenge(random) };
		if (pool === undefined) {
			const proofType = proofTypeOfMiner(this.#parts, miner) ?? (proofTypes[0] as number);
			return { ...challenge, proofType, sectors: [ABSENT_SECTOR] };
		}
		const share = Math.max(1, Math.floor(REHEARSAL_SECTORS_PER_NODE / core.members('prover').length));
		const wanted = Math.min(settings.current.rehearsal.sectors, share, proofShape(pool.proofType).partitionSectors);
		const chosen = randomSectors(random, numbersOf(pool.sectors), wanted);
		return {
			...challenge,
			proofType: pool.proofType,
			sectors: pool.sectors.filter(({ number }) => chosen.has(number)),
		};
	}

	/** Undefined if the stream works. */
	#streamFacts({ member }: Holder, result: ProbeResult): Diagnosis | undefined {
		const { core } = this.#parts;
		const { streamError, failed } = result;
		const [prover, storage] = [core.nameOf(core.self), member.name];
		const invalid = failed.find(({ code }) => !SECTOR_FAILURES.some((failure) => failure === code));
		if (invalid !== undefined) {
			return {
				reason: `${prover} received an invalid vanilla proof of sector ${invalid.sector} from ${storage}: ${invalid.code}`,
				advice: `Test the memory of ${storage} and ${prover}, and check any [storage] worker of ${storage}.`,
			};
		}
		// The link has just passed its test, so silence is the fault of the disks.
		if (streamError === null || streamError === 'stream-timeout') return undefined;
		return {
			reason: `${prover} connects to ${storage}, but the stream of vanilla proofs breaks: ${streamError}`,
			advice: `Read the log of ${storage}. Check the firewall and the MTU between ${prover} and ${storage}.`,
		};
	}

	async #sectorProblems(
		holder: Holder,
		request: VanillaRequest,
		result: ProbeResult,
		attempt: Attempt,
	): Promise<readonly Problem[]> {
		const { clock, core, health, pools } = this.#parts;
		const { miner, randomness } = request;
		const silent = numbersOf(request.sectors)
			.subtract(result.ok)
			.subtract(Bitfield.of(result.failed.map(({ sector }) => sector)));
		const failed = [
			...result.failed.filter(({ sector }) => sector !== ABSENT_SECTOR.number),
			...[...silent].map((sector) => ({ sector: sectorNumber(sector), code: NO_ANSWER })),
		];
		holder.damaged.delete(miner);
		if (failed.length === 0) return [];
		pools.forget(holder.member.id, miner);
		if (core.members('chain', miner).length > 0 && silent.size === 0) {
			// The storage node remembers the sectors that fail this check, and `sectors-at-risk` then names their path.
			const sectors = Bitfield.of(failed.map(({ sector }) => sector));
			await withTimeout(clock, attempt, (signal) =>
				health.check(miner, sectors, { signal, randomness }).catch(expected),
			);
		} else {
			const sectors = request.sectors.filter(({ number }) =>
				failed.some(({ sector, code }) => sector === number && DAMAGE.has(code)),
			);
			if (sectors.length > 0 && silent.size === 0) holder.damaged.set(miner, { ...request, sectors });
		}
		if (result.ok.size > 0 && !holder.damaged.has(miner)) return [];
		return [{ ...badSectors(holder.member.name, miner, failed), miners: [miner] }];
	}
}

function newHolder(member: MemberView, holdings: readonly unknown[]): Holder {
	const idle = { changes: 0, turns: 0, isFailing: false, waitingSinceMs: undefined };
	const sound = { failures: new Map(), doubted: new Set<ActorId>(), damaged: new Map() };
	return { member, miners: [], holdings, holdingsChangedMs: Number.NEGATIVE_INFINITY, ...idle, ...sound };
}

/** A warning, because another copy may exist. */
export function badSectors(node: string, miner: ActorId, failed: readonly SectorFault[]): Problem {
	const named = failed.map(({ sector, code }) => `${sector} (${code})`).join(', ');
	const fix = failed.every(({ code }) => code === NO_ANSWER)
		? 'A mount or its vanilla worker hangs, or its disks are overloaded. `dmesg` and `iostat -x 5` there show which.'
		: 'Restore the files of these sectors, or remove them if the sectors have ended.';
	const facts = {
		reason: `${node} answers, but cannot read these sectors of ${minerAddress(miner)}: ${named}`,
		advice: `Run \`poster-node doctor\` on ${node} to check its storage paths. ${fix}`,
	};
	return {
		code: 'rehearsal-failed',
		subject: `sectors of ${node}`,
		facts: { ...facts, component: 'read', node, severity: 'warning' },
	};
}
