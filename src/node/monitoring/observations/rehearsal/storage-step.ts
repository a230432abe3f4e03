/**
 * A prover fetches and checks a few sectors from each storage node, as it would for a real proof. That tests the link,
 * the node's disks and the workers at both ends. A node's miners share these, so each round samples only one.
 *
 * `#run` tests the link, and `#sample` chooses the miner. `#fetch` fetches its sectors, and looks for a fault first on
 * this prover, then in the stream, and last in the sectors. A node's "holdings" are its published list of sectors.
 *
 * Invariant: when a miner's sample newly fails, the node's other miners have no result until each has been sampled,
 * because their sectors may be on the same disk.
 *
 * Example: node s stores f01000 and f01001, and no sector in the sample of f01000 can be read. The problem names
 * f01000, and lists f01001 as untested. The next attempt samples f01001 first. If that passes, only f01000 has failed.
 */

import { minerAddress } from '../../../../codec/chain/address.ts';
import { SECTOR_FAILURES, type VanillaRequest } from '../../../../codec/mesh/vanilla.ts';
import type { SectorFault } from '../../../../core/api.ts';
import type { MemberView } from '../../../../core/reader.ts';
import { Bitfield } from '../../../../domain/bitfield.ts';
import { expected } from '../../../../domain/errors.ts';
import { type ActorId, type NodeId, sectorNumber } from '../../../../domain/ids.ts';
import type { Diagnosis } from '../../../../domain/monitoring/alarms.ts';
import { type PoStProofType, proofShape } from '../../../../domain/proofs/proof.ts';
import { withTimeout } from '../../../base/runtime/with-timeout.ts';
import type { Gatherer } from '../../../proving/gather/gatherer.ts';
import type { ProbeResult } from '../../../proving/gather/probe.ts';
import { randomChallenge } from '../sectors/checks/checker.ts';
import type { Links } from './links.ts';
import { proofTypeOfMiner, provableMiners, type StepParts } from './parts.ts';
import { numbersOf, type SectorPools } from './sector-pools.ts';
import type { SpoolStep } from './spool-step.ts';
import type { Attempt, Problem, Step, StepResult } from './step.ts';
import { NO_COMMITMENT, randomSectors } from './stored-sectors.ts';

/** The sectors that all provers together fetch from one storage node in a round, unless that is under one each. */
const REHEARSAL_SECTORS_PER_NODE = 48;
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
class StorageNode {
	/** The storage node. Each call of `steps` updates this field and the next two. */
	member: MemberView;
	/** The miners that this prover proves, and for which the node has published holdings. */
	miners: readonly ActorId[] = [];
	/**
	 * The node's published holdings for each miner that this prover proves. A new object means that they have changed.
	 */
	holdings: readonly unknown[];
	/** When `holdings` last changed. */
	holdingsChangedAtMs = Number.NEGATIVE_INFINITY;
	/**
	 * Counts the changes of `holdings` that came after a quiet interval. It is an input of the step, so each causes a
	 * test.
	 */
	retests = 0;
	/** The number of times that `#sample` has run. It selects the miner whose turn is next. */
	turns = 0;
	/** The miners whose last sample failed, the oldest failure first. A sample that passes removes its miner. */
	readonly failures = new Map<ActorId, Problem>();
	/** The miners that have not been sampled since another one newly failed. Each is removed when it is sampled. */
	untestedMiners = new Set<ActorId>();
	/** Whether the last attempt that had a result found a problem. The step then does not give way to real fetches. */
	isFailing = false;
	/** Since when the step has been giving way to a real fetch. It is cleared when an attempt goes ahead. */
	waitingSinceMs: number | undefined;
	/**
	 * By miner, the challenge that found damaged sectors. It is kept only if the miner has no chain node, because
	 * nothing else then tracks the damage. It replaces the random sample until it passes or the sectors are removed.
	 */
	readonly damaged = new Map<ActorId, VanillaRequest>();

	constructor(member: MemberView, holdings: readonly unknown[]) {
		this.member = member;
		this.holdings = holdings;
	}
}

export class StorageStep {
	readonly #parts: StorageStepParts;
	/** The running storage nodes, as of the last call of `steps`. A node that goes down loses its state. */
	#nodes = new Map<NodeId, StorageNode>();
	/** See `ownSample`. Each sample of this node's own storage in which all sectors pass replaces an entry. */
	readonly #ownSamples = new Map<PoStProofType, VanillaRequest>();

	constructor(parts: StorageStepParts) {
		this.#parts = parts;
	}

	/** One step for each running storage node. A node that is down has its own alarm, and is tested when it returns. */
	steps(): readonly Step[] {
		const { core, roster, links } = this.#parts;
		const miners = provableMiners(this.#parts);
		const running = miners.length === 0 ? [] : core.members('storage').filter((member) => links.isRunning(member));
		this.#nodes = new Map(running.map((member) => [member.id, this.#update(member, miners)]));
		return [...this.#nodes.values()]
			.filter((node) => node.miners.length > 0)
			.map((node) => ({
				step: 'storage',
				target: node.member.id,
				miners: node.miners,
				inputs: [roster(), node.retests, ...links.inputsOf(node.member)],
				run: (attempt) => this.#run(node, attempt),
			}));
	}

	/** The latest challenge that this node's own storage passed. */
	ownSample(proofType: PoStProofType): VanillaRequest | undefined {
		return this.#ownSamples.get(proofType);
	}

	#update(member: MemberView, proven: readonly ActorId[]): StorageNode {
		const { core, clock, settings } = this.#parts;
		const holdings = proven.map((miner) => core.holdingsOf(member.id, miner));
		const miners = proven.filter((_, index) => holdings[index] !== null);
		const node = this.#nodes.get(member.id) ?? new StorageNode(member, holdings);
		if (holdings.some((held, index) => held !== node.holdings[index])) {
			// Changed holdings call for an early test. But those of a sealing node change all the time, so a change counts
			// only after a quiet interval. The regular rounds cover the others.
			const quietMs = clock.now() - node.holdingsChangedAtMs;
			if (quietMs >= settings.current.rehearsal.intervalEpochs * core.shortEpochMs()) node.retests++;
			node.holdingsChangedAtMs = clock.now();
		}
		return Object.assign(node, { member, miners, holdings });
	}

	async #run(node: StorageNode, attempt: Attempt): Promise<StepResult> {
		const { clock, gatherer } = this.#parts;
		node.waitingSinceMs ??= clock.now();
		// The fetch for a real partition goes first. The wait is limited, because that fetch may be stuck on the very
		// fault that this step would find.
		const mayWait = !node.isFailing && clock.now() - node.waitingSinceMs < attempt.timeoutMs;
		if (gatherer.isFetching && mayWait) return 'later';
		node.waitingSinceMs = undefined;
		const result = (await this.#linkProblems(node, attempt)) ?? (await this.#sample(node, attempt));
		if (result !== 'later') node.isFailing = result.length > 0;
		return result;
	}

	/**
	 * Undefined if the link works. The link needs its own test, because a sample's request is small enough to pass a
	 * link that would drop the request for a partition.
	 */
	async #linkProblems({ member }: StorageNode, { signal }: Attempt): Promise<StepResult | undefined> {
		const facts = await this.#parts.links.test(member, signal);
		if (facts === 'down') return 'later';
		return facts && [{ code: 'storage-unreachable', subject: member.name, facts }];
	}

	/**
	 * Samples the untested miners, then the one whose turn it is, then those that failed before. It stops at the first
	 * failure, and returns the problems of all miners that are still failing.
	 */
	async #sample(node: StorageNode, attempt: Attempt): Promise<StepResult> {
		const { miners, failures } = node;
		const turn = miners[node.turns++ % miners.length] as ActorId;
		for (const miner of new Set([...node.untestedMiners, turn, ...failures.keys()])) {
			const result = miners.includes(miner) ? await this.#fetch(node, miner, attempt) : [];
			// A problem without `miners` is a fault of the link or of this prover. It affects them all, so stop here.
			if (result === 'later' || result.some((problem) => problem.miners === undefined)) return result;
			const [problem] = result;
			// Only an unexpected failure casts doubt on the other miners. Otherwise each retry would start their tests anew.
			const wasSuspected = failures.delete(miner) || node.untestedMiners.delete(miner);
			if (problem === undefined) continue;
			failures.set(miner, problem);
			if (!wasSuspected) node.untestedMiners = new Set(miners.filter((other) => !failures.has(other)));
			break;
		}
		return [...failures.values()].map((problem) => ({ ...problem, doubted: [...node.untestedMiners] }));
	}

	async #fetch(node: StorageNode, miner: ActorId, attempt: Attempt): Promise<StepResult> {
		const { clock, gatherer, spool } = this.#parts;
		const unusable = await spool.folderProblems(attempt);
		if (unusable.length > 0) return unusable;
		// Choosing the sectors may need a chain node. It gets its own timeout, so that a slow chain node does not use up
		// the time of the storage node.
		const search = { ...attempt, timeoutMs: attempt.timeoutMs / 3 };
		const request = await withTimeout(clock, search, (signal) => this.#request(node, miner, signal));
		const peer = node.member.id;
		const result = await withTimeout(clock, attempt, (signal) => gatherer.probe({ peer, request, signal }));
		const local = spool.localProblems(result);
		if (local.length > 0) return local;
		if (node.member.self && result.ok.size === request.sectors.length) this.#ownSamples.set(request.proofType, request);
		if (result.streamError === 'stream-busy') return 'later';
		const facts = this.#streamFacts(node, result);
		if (facts === undefined) return this.#sectorProblems(node, request, result, search);
		const { name } = node.member;
		return [{ code: 'storage-unreachable', subject: name, facts: { ...facts, node: name } }];
	}

	async #request(node: StorageNode, miner: ActorId, signal: AbortSignal): Promise<VanillaRequest> {
		const { core, settings, random, pools, proofTypes } = this.#parts;
		const { member } = node;
		const damaged = node.damaged.get(miner);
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
		const sectors = pool.sectors.filter(({ number }) => chosen.has(number));
		return { ...challenge, proofType: pool.proofType, sectors };
	}

	/** Undefined if the stream works. */
	#streamFacts({ member }: StorageNode, result: ProbeResult): Diagnosis | undefined {
		const { core } = this.#parts;
		const { streamError, failed } = result;
		const prover = core.nameOf(core.self);
		const storage = member.name;
		// The storage node reports `SECTOR_FAILURES` itself. Any other code means that a proof failed this prover's check.
		const invalid = failed.find(({ code }) => !SECTOR_FAILURES.some((failure) => failure === code));
		if (invalid !== undefined) {
			return {
				reason: `${prover} received an invalid vanilla proof of sector ${invalid.sector} from ${storage}: ${invalid.code}`,
				advice: `Test the memory of ${storage} and ${prover}, and check any [storage] worker of ${storage}.`,
			};
		}
		// The link has just passed its test, so a timeout points to the disks. `#sectorProblems` reports that.
		if (streamError === null || streamError === 'stream-timeout') return undefined;
		return {
			reason: `${prover} connects to ${storage}, but the stream of vanilla proofs breaks: ${streamError}`,
			advice: `Read the log of ${storage}. Check the firewall and the MTU between ${prover} and ${storage}.`,
		};
	}

	async #sectorProblems(
		node: StorageNode,
		request: VanillaRequest,
		result: ProbeResult,
		attempt: Attempt,
	): Promise<readonly Problem[]> {
		const { clock, core, health, pools } = this.#parts;
		const { miner, randomness } = request;
		const unanswered = numbersOf(request.sectors)
			.subtract(result.ok)
			.subtract(Bitfield.of(result.failed.map(({ sector }) => sector)));
		const failed = [
			...result.failed.filter(({ sector }) => sector !== ABSENT_SECTOR.number),
			...[...unanswered].map((sector) => ({ sector: sectorNumber(sector), code: NO_ANSWER })),
		];
		node.damaged.delete(miner);
		if (failed.length === 0) return [];
		pools.forget(node.member.id, miner);
		const hasChainNode = core.members('chain', miner).length > 0;
		if (unanswered.size === 0 && hasChainNode) {
			// Repeat the challenge as a sector check. The storage node remembers the sectors that fail it, and the chain
			// node's `sectors-at-risk` then names their path.
			const sectors = Bitfield.of(failed.map(({ sector }) => sector));
			await withTimeout(clock, attempt, (signal) =>
				health.check(miner, sectors, { signal, randomness }).catch(expected),
			);
		} else if (unanswered.size === 0) {
			// Nothing else tracks the damage, so the next attempts repeat this challenge.
			const damaged = new Set(failed.filter(({ code }) => DAMAGE.has(code)).map(({ sector }) => sector));
			const sectors = request.sectors.filter(({ number }) => damaged.has(number));
			if (sectors.length > 0) node.damaged.set(miner, { ...request, sectors });
		}
		// One good sector shows that fetching works. The step then fails only for damage that nothing else tracks.
		if (result.ok.size > 0 && !node.damaged.has(miner)) return [];
		return [{ ...badSectors(node.member.name, miner, failed), miners: [miner] }];
	}
}

/** The problem of a node that cannot read some sectors. It is only a warning, because another copy may exist. */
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
