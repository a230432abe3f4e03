/**
 * A miner's path is all that its proofs pass through: storage nodes, links, provers, adapters, chain nodes and
 * submitters. This file gives the state of each part. The verdict and the plans both read it, so they cannot
 * disagree.
 *
 * Each state is a `Check` (checks.ts), made from two inputs: the open incidents, and the outcomes of the rehearsal, in
 * which each member keeps testing the steps of its roles. The class answers three kinds of question:
 *
 *     Who works for the miner, and what is broken?     `members`, `faults`
 *     Does this part work?                             `presenceCheck`, `roleChecks`, `slotCheck`, `linkChecks`
 *     How does the miner software use the mesh?        `attached`, `requesters`, `isIndependent`, `needsChain`
 *
 * Invariant: a part fails only through an incident that concerns this miner, and passes only on fresh evidence.
 * Anything else is unknown.
 *
 * Example: the spool of prover-1 fills up, and its `spool` step fails. `roleChecks(prover1, 'prover')` now contains the
 * doubt `unconfirmed`. Once `spool-unusable` is raised, it is a failure that names this incident.
 */
import { minerAddress } from '../../../../codec/chain/address.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import type { Component } from '../../../../domain/monitoring/path.ts';
import { isAssigned, type Role } from '../../../../domain/roster.ts';
import type { Program } from '../../../programs/common/program.ts';
import { brokenBy, hostsOf, minersOf, stoppedRoles } from '../../alarms/faults.ts';
import type { Incident } from '../../alarms/incident.ts';
import { type Member, provesOnlyWinning, serves } from '../../observations/members/members.ts';
import type { Outcome } from '../../observations/rehearsal/evidence.ts';
import type { MinerSummary } from '../../observations/sectors/api.ts';
import { holdersOf, sectorsLostWith } from '../../observations/sectors/reports/holders.ts';
import { type AttachedSoftware, findAttached } from './attached-software.ts';
import { anyOf, type Check, failedBy } from './checks.ts';
import { fromHeartbeat, fromRehearsal, type RequiredStep, unknown, unrehearsed } from './evidence.ts';
import { memoize } from './memoize.ts';
import { isSubmitting, isUnfollowed, type Situation } from './situation.ts';

/** The slot that makes WinningPoSt. */
export const WINNING = 'winning';

/** Describes one snapshot, so no answer ever changes. Answers that are needed for many members are cached. */
export class MinerPath {
	readonly situation: Situation;
	readonly miner: ActorId;
	readonly address: string;
	/** Undefined until a chain node has reported the miner's state. */
	readonly summary: MinerSummary | undefined;
	/** The incidents that concern the miner. */
	readonly incidents: readonly Incident[];
	/** Those incidents, by the component that they break. The key is null for one that breaks nothing. */
	readonly #faults: ReadonlyMap<Component | null, readonly Incident[]>;
	/** The faults that stop a role of their member. */
	readonly #roleFaults: readonly Incident[];
	/** The faults of the network between two members. */
	readonly #linkFaults: readonly Incident[];
	/** When the latest link began to stall, or -Infinity. */
	readonly #stalledWallMs: number;

	// The caches. Each is filled on first use.
	readonly #roleChecks = memoize((role: Role) => memoize((member: Member) => this.#checkRole(member, role)));
	/** The members that have the role, whether they run or not. */
	readonly members = memoize((role: Role): readonly Member[] =>
		this.situation.members.filter((one) => serves(one, role, this.miner) && (role !== 'prover' || one.slots > 0)),
	);
	/** The members that serve the miner's sectors. */
	#holders: readonly Member[] | undefined;
	#attached: readonly AttachedSoftware[] | undefined;
	#isIndependent: boolean | undefined;

	constructor(situation: Situation, miner: ActorId) {
		this.situation = situation;
		this.miner = miner;
		this.address = minerAddress(miner);
		this.summary = situation.summaries.find(({ minerId }) => minerId === miner);
		const worksForMiner = new Map(situation.members.map((member) => [member.name, isAssigned(member, miner)]));
		this.incidents = situation.incidents.filter((incident) => this.#concerns(incident, worksForMiner));
		this.#faults = Map.groupBy(this.incidents, brokenBy);
		this.#linkFaults = this.incidents.filter(({ component }) => component === 'link' || component === 'connection');
		const stalls = this.#linkFaults.filter(({ error }) => error === 'stream-timeout');
		this.#stalledWallMs = Math.max(...stalls.map(({ sinceWallMs }) => sinceWallMs));
		this.#roleFaults = this.incidents.filter((incident) => stoppedRoles(incident)?.length);
	}

	/** The incidents that break a component of this kind. */
	faults(component: Component, member?: Member): readonly Incident[] {
		const all = this.#faults.get(component) ?? [];
		return member === undefined ? all : all.filter((incident) => hostsOf(incident).includes(member.name));
	}

	/** Passes if the member is up, and does not keep crashing. */
	presenceCheck(member: Member): Check {
		// A member that keeps crashing is up at times, but its `member-down` stays open. An outdated one is up too.
		const holdsWhileUp = ({ code }: Incident): boolean => code === 'member-down' || code === 'member-outdated';
		const faults = this.faults('member', member).filter((fault) => member.state !== 'up' || holdsWhileUp(fault));
		return failedBy(faults) ?? fromHeartbeat(member);
	}

	/** All that the member needs for the role, apart from a prover's slots and links. */
	roleChecks(member: Member, role: Role): readonly [Check, ...Check[]] {
		return this.#roleChecks(role)(member);
	}

	#checkRole(member: Member, role: Role): readonly [Check, ...Check[]] {
		const presence = this.presenceCheck(member);
		if (presence.state !== 'passed') return [presence];
		const memberFaults = this.#roleFaults.filter((one) => hostsOf(one).includes(member.name));
		const stopping = memberFaults.filter((one) => stoppedRoles(one)?.includes(role));
		const brokenLinks = role === 'prover' ? this.#requestLinkFaults(member) : [];
		const failure = failedBy([...stopping, ...brokenLinks]);
		if (failure !== undefined) return [failure];
		const isRehearsedRole = role === 'prover' || role === 'submitter';
		if (!isRehearsedRole) return [presence];
		const stepChecks = this.#requiredSteps(member, role).map((step) => this.#stepCheck(member, step));
		return [unrehearsed(member, role) ?? presence, ...stepChecks];
	}

	/** A slot can fail in real work after it has passed its rehearsal, so an alarm overrules a pass. */
	slotCheck(member: Member, name: string): Check {
		const outcomes = this.#outcomes(member, 'proof').filter(({ target }) => target === name);
		// A slot may fail for only one sector size, but `slot-fails` names none. If the slot's rehearsal has passed for
		// this miner and failed for another, the alarm does not count here.
		const failsFor = (miner: ActorId): boolean =>
			this.situation.outcomes(member.id, miner).some((one) => one.target === name && one.passed === false);
		const failsOnlyOthers = (): boolean => outcomes.some((one) => one.passed) && this.situation.miners.some(failsFor);
		const slotFaults = this.faults('slot', member).filter(({ subject }) => subject === name);
		const faults = slotFaults.filter(({ code }) => code !== 'slot-fails' || !failsOnlyOthers());
		const untested = unknown('rehearsal-pending', `${member.name} has no slot that has proved for ${this.address}.`);
		const checks = outcomes.map((outcome) => this.#proofCheck(member, outcome));
		return failedBy(faults) ?? anyOf(checks) ?? untested;
	}

	/** A hang often lies in the driver or the machine, so the member's other slots must prove again before they count. */
	#proofCheck(member: Member, outcome: Outcome): Check {
		const ranWallMs = outcome.wallMs - (member.clockOffsetMs ?? 0);
		const hangs = this.faults('slot', member).filter(({ error }) => error === 'prover-hung');
		const incidents = hangs.filter(({ sinceWallMs }) => sinceWallMs > ranWallMs);
		if (incidents.length === 0) return this.#stepCheck(member, outcome);
		// A slot has hung since this outcome, so check the step as if it had never run.
		const pending = this.#stepCheck(member, { step: outcome.step, target: outcome.target });
		return pending.state === 'unknown' ? { ...pending, incidents } : pending;
	}

	/** The slots that the member rehearses for the miner. */
	rehearsedSlots(member: Member): readonly string[] {
		return this.#outcomes(member, 'proof').map(({ target }) => target);
	}

	/**
	 * Checks the prover's link to each storage node that has sectors of the miner. Without a summary, that means every
	 * storage node. With `countsSoftware`, miner software that supplies the vanilla proofs replaces a broken link.
	 */
	linkChecks(prover: Member, countsSoftware = true): readonly { readonly holder: Member; readonly check: Check }[] {
		const outcomes = new Map(this.#outcomes(prover, 'storage').map((outcome) => [outcome.target, outcome]));
		this.#holders ??= this.#findHolders();
		return this.#holders.map((holder) => {
			const failure = failedBy(this.#fetchFaults(prover, holder));
			if (failure === undefined) return { holder, check: this.#fetchCheck(prover, holder, outcomes.get(holder.id)) };
			const replacement = countsSoftware ? this.#supplyCheck(prover) : undefined;
			return { holder, check: replacement ?? failure };
		});
	}

	/**
	 * Checks the prover's last rehearsed fetch from a storage node. A tunnel between sites that drops large packets may
	 * also hold back this prover's alarm. So after any link has stalled, a link between sites must pass again.
	 */
	#fetchCheck(prover: Member, holder: Member, outcome: Outcome | undefined): Check {
		const { passed = null, wallMs = 0, validMs = 0 } = outcome ?? {};
		const ranBeforeStall = wallMs - (prover.clockOffsetMs ?? 0) < this.#stalledWallMs;
		const mustPassAgain = passed && prover.site !== holder.site && ranBeforeStall;
		const step = { step: 'storage', target: holder.name, passed: mustPassAgain ? null : passed, wallMs, validMs };
		return this.#stepCheck(prover, step);
	}

	/** The number of sectors that may have no copy without these members. Without a summary, that may be all of them. */
	sectorsLostWith(holders: readonly Member[]): number {
		const names = holders.map(({ name }) => name);
		if (this.summary === undefined) return names.length === 0 ? 0 : Infinity;
		return sectorsLostWith(this.summary, names);
	}

	/** The programs that request the miner's proofs through an adapter. If the mesh sends, only WinningPoSt counts. */
	attached(): readonly AttachedSoftware[] {
		this.#attached ??= findAttached(this);
		return this.#attached;
	}

	/** The programs that get the miner's WindowPoSt from the mesh. */
	requesters(): readonly AttachedSoftware[] {
		return this.attached().filter(({ needsWindow }) => needsWindow);
	}

	/** True if the miner software proves and sends without the mesh, which only watches, shadows or proves blocks. */
	isIndependent(): boolean {
		this.#isIndependent ??= this.#provesWithoutMesh();
		return this.#isIndependent;
	}

	#provesWithoutMesh(): boolean {
		const { situation, miner } = this;
		if (isSubmitting(situation, miner) || isUnfollowed(situation, miner)) return false;
		const hasProver = this.members('prover').length > 0;
		if (this.attached().length > 0) return !hasProver && this.#provesOnlyBlocks();
		if (!hasProver) return true;
		// Until a new member's profile has arrived, the miner may depend on an adapter that we cannot see.
		const mayHaveAdapter = (member: Member): boolean =>
			isAssigned(member, miner) && !member.isJoining && member.profile === null;
		return !situation.members.some(mayHaveAdapter);
	}

	/** True if the miner software requests only WinningPoSt, and a member is there to prove just that. */
	#provesOnlyBlocks(): boolean {
		if (this.requesters().length > 0) return false;
		return this.situation.members.some((member) => provesOnlyWinning(member) && isAssigned(member, this.miner));
	}

	/** True if the mesh has no WindowPoSt prover for the miner, and needs none. */
	isOnlyWatched(): boolean {
		return this.isIndependent() && this.members('prover').length === 0;
	}

	/** False if the proofs go on without a chain node, because the miner software requests them or makes them itself. */
	needsChain(): boolean {
		if (this.isOnlyWatched()) return false;
		return this.situation.modeOf(this.miner) !== 'watch' && this.requesters().length === 0;
	}

	/** True if the miner software supplies the vanilla proofs that the storage nodes cannot. */
	isReadBySoftware(): boolean {
		return this.#vanillaSuppliers('always', 'on-demand').length > 0;
	}

	/** The faults that separate every adapter of the miner software from the member. */
	adapterLinkFaults({ adapters }: AttachedSoftware, member: Member): readonly Incident[] {
		const faults = adapters.map((adapter) => this.#faultsBetween(adapter.member, member));
		return faults.every((some) => some.length > 0) ? faults.flat() : [];
	}

	#findHolders(): readonly Member[] {
		const names = this.summary && new Set(holdersOf(this.summary));
		return names ? this.situation.members.filter(({ name }) => names.has(name)) : this.members('storage');
	}

	#fetchFaults(prover: Member, holder: Member): readonly Incident[] {
		return this.faults('link').filter((one) => one.nodes.includes(prover.name) && hostsOf(one).includes(holder.name));
	}

	/** The faults of the link between two members. Either end may report one. */
	#faultsBetween(a: Member, b: Member): readonly Incident[] {
		const isReported = ({ nodes, node }: Incident, from: Member, to: Member): boolean =>
			node === to.name && nodes.includes(from.name);
		return a === b ? [] : this.#linkFaults.filter((one) => isReported(one, a, b) || isReported(one, b, a));
	}

	/**
	 * A prover may reach every sector and still get no request, because its link to an adapter is broken. Returns the
	 * faults of such links. They matter in three cases:
	 * - Curio sends its vanilla proofs, which must travel from the adapter to the prover.
	 * - lotus-miner is offered only the provers that its adapter reaches.
	 * - The adapter reaches no prover, and has withdrawn from its program.
	 */
	#requestLinkFaults(prover: Member): readonly Incident[] {
		if (this.#linkFaults.length === 0) return [];
		const hasWithdrawn = this.faults('capacity').length > 0;
		const needingLink = this.requesters().filter(({ program }) => program.choosesWorker || hasWithdrawn);
		const supplyFaults = this.#vanillaSuppliers('always').flatMap((supplier) => this.#faultsBetween(prover, supplier));
		return [...supplyFaults, ...needingLink.flatMap((software) => this.adapterLinkFaults(software, prover))];
	}

	/** Passes if the prover can get vanilla proofs from an adapter: Curio sends them, and Lotus reads them on demand. */
	#supplyCheck(prover: Member): Check | undefined {
		const suppliers = this.#vanillaSuppliers('always', 'on-demand');
		const isReached = suppliers.length > 0 && suppliers.every((one) => this.#faultsBetween(prover, one).length === 0);
		return isReached ? anyOf(suppliers.map((one) => this.presenceCheck(one))) : undefined;
	}

	/** The running members whose adapter gets vanilla proofs from the miner software in one of these ways. */
	#vanillaSuppliers(...when: readonly Program['suppliesVanilla'][]): readonly Member[] {
		const attached = this.requesters().filter(({ program }) => when.includes(program.suppliesVanilla));
		return attached.flatMap(({ adapters }) => adapters.flatMap(({ member }) => (member.state === 'up' ? member : [])));
	}

	/**
	 * The steps that the role needs, apart from slots and links. A prover must also pass any step that a later release
	 * adds.
	 */
	#requiredSteps(member: Member, role: 'prover' | 'submitter'): readonly RequiredStep[] {
		const all = this.situation.outcomes(member.id, this.miner);
		if (role === 'prover') {
			const [spool = { step: 'spool', target: 'spool' }] = this.#outcomes(member, 'spool');
			return [spool, ...all.filter(({ step }) => !['spool', 'storage', 'proof', 'submission'].includes(step))];
		}
		const [submission = { step: 'submission', target: 'the sender' }] = this.#outcomes(member, 'submission');
		// The `params` step covers all parameter files, but a submitter needs only the verifying key. If an alarm blames
		// another file, the failed step does not count against it.
		return [submission, ...(this.faults('params', member).length > 0 ? [] : this.#outcomes(member, 'params'))];
	}

	/**
	 * A failed step is a doubt until its alarm has arrived. A failed `storage` step belongs to the member's alarms about
	 * reads. Any other step belongs to its other rehearsal alarms, and to those about its parameters.
	 */
	#stepCheck(member: Member, outcome: RequiredStep): Check {
		const isOfStep = ({ nodes, code, component }: Incident): boolean => {
			const isFromRehearsal = code === 'rehearsal-failed' || component === 'params';
			const matchesStep = outcome.step === 'storage' ? component === 'read' : component !== 'read';
			return nodes.includes(member.name) && isFromRehearsal && matchesStep;
		};
		const alarms = outcome.passed === false ? this.incidents.filter(isOfStep) : [];
		return failedBy(alarms) ?? fromRehearsal(member, outcome, this.situation.wallMs);
	}

	#outcomes({ id }: Member, step: string): readonly Outcome[] {
		return this.situation.outcomes(id, this.miner).filter((outcome) => outcome.step === step);
	}

	/**
	 * An incident concerns the miners that it names, or else those of its members. If it has no known member either, it
	 * concerns every miner. `worksForMiner` is keyed by member name.
	 */
	#concerns(incident: Incident, worksForMiner: ReadonlyMap<string, boolean>): boolean {
		const named = minersOf(incident);
		if (named !== undefined) return named.includes(this.address);
		const hosts = hostsOf(incident).filter((name) => worksForMiner.has(name));
		return hosts.length === 0 || hosts.some((name) => worksForMiner.get(name));
	}
}
