/** The state of each component on one miner's path. The verdict and the plans both read it, so they cannot disagree. */
import { minerAddress } from '../../../../codec/chain/address.ts';
import type { Caller as CallerKind } from '../../../../compat/adapter-list.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import type { Component } from '../../../../domain/path.ts';
import { isAssigned, type Role } from '../../../../domain/roster.ts';
import { brokenBy, hostsOf, minersOf, stoppedRoles } from '../../alarms/faults.ts';
import type { Incident } from '../../alarms/incident.ts';
import { PROGRAMS } from '../../observations/callers/callers.ts';
import type { Program } from '../../observations/callers/programs/program.ts';
import { lacksFallback, type ProgramSetup } from '../../observations/callers/programs/setup.ts';
import { type Member, serves } from '../../observations/members/members.ts';
import type { Outcome } from '../../observations/rehearsal/evidence.ts';
import type { MinerSummary } from '../../observations/sectors/api.ts';
import { holdersOf, sectorsLostWith } from '../../observations/sectors/holders.ts';
import { allOf, anyOf, type Check, failedBy } from './checks.ts';
import { fromHeartbeat, fromRehearsal, type OwedStep, unknown, unrehearsed } from './evidence.ts';
import { isSubmitting, isUnfollowed, type Situation } from './situation.ts';

/** The slot that makes WinningPoSt. */
export const WINNING = 'winning';

/** One of a miner's callers, with the members that can take its requests. One of them is enough. */
export interface Caller {
	readonly name: string;
	readonly program: Program;
	readonly setup: ProgramSetup;
	/** Without the mesh, a running lotus-miner may have its own prover or other workers. Curio and Damocles have neither. */
	readonly provesItself: boolean;
	/** Every adapter runs, but none is registered with it. */
	readonly hasLeft: boolean;
	/** It does not answer the mesh's calls. */
	readonly isSilent: boolean;
	/** Curio keeps no session, so only a request shows that it is set up to use the mesh. */
	readonly isUntested: boolean;
	/** The miner's deadlines depend on it, and not only its blocks. */
	readonly needsWindow: boolean;
	readonly adapters: readonly { readonly member: Member; readonly check: Check }[];
	/** The faults of members that take its requests and cannot verify the proofs. No redundant member helps, because the caller chooses. */
	readonly verifierFaults: readonly Incident[];
}

/** A path asks the same questions for each prover and storage node, so it keeps the answers that do not depend on both. */
export class MinerPath {
	readonly situation: Situation;
	readonly miner: ActorId;
	readonly address: string;
	readonly summary: MinerSummary | undefined;
	/** The incidents that concern the miner. */
	readonly incidents: readonly Incident[];
	readonly #faults: ReadonlyMap<Component | null, readonly Incident[]>;
	/** The faults that stop a role of their member. */
	readonly #stopping: readonly Incident[];
	readonly #links: readonly Incident[];
	/** When the latest link began to stall, or -Infinity. */
	readonly #stalledWallMs: number;
	readonly #parts = new Map<Role, Map<Member, readonly [Check, ...Check[]]>>();
	readonly #members = new Map<Role, readonly Member[]>();
	#holders: readonly Member[] | undefined;
	#callers: readonly Caller[] | undefined;
	#isIndependent: boolean | undefined;

	constructor(situation: Situation, miner: ActorId) {
		this.situation = situation;
		this.miner = miner;
		this.address = minerAddress(miner);
		this.summary = situation.summaries.find(({ minerId }) => minerId === miner);
		const isOurs = new Map(situation.members.map((member) => [member.name, isAssigned(member, miner)]));
		this.incidents = situation.incidents.filter((incident) => this.#concerns(incident, isOurs));
		this.#faults = Map.groupBy(this.incidents, brokenBy);
		this.#links = this.incidents.filter(({ component }) => component === 'link' || component === 'connection');
		this.#stalledWallMs = Math.max(
			...this.#links.flatMap((one) => (one.error === 'stream-timeout' ? one.sinceWallMs : [])),
		);
		this.#stopping = this.incidents.filter((incident) => stoppedRoles(incident)?.length);
	}

	/** The members that have the role, whether they run or not. */
	members(role: Role): readonly Member[] {
		const hasRole = (member: Member): boolean =>
			serves(member, role, this.miner) && (role !== 'prover' || member.slots > 0);
		const members = this.#members.get(role) ?? this.situation.members.filter(hasRole);
		this.#members.set(role, members);
		return members;
	}

	/** The incidents that break a component of this kind. */
	faults(component: Component, member?: Member): readonly Incident[] {
		const all = this.#faults.get(component) ?? [];
		return member === undefined ? all : all.filter((incident) => hostsOf(incident).includes(member.name));
	}

	/** Passes if the member is up, and does not keep crashing. */
	presence(member: Member): Check {
		const faults = this.faults('member', member).filter(({ code }) => member.state !== 'up' || code === 'member-down');
		return failedBy(faults) ?? fromHeartbeat(member);
	}

	/** All that the member needs for the role, apart from a prover's slots and links. */
	parts(member: Member, role: Role): readonly [Check, ...Check[]] {
		const known = this.#parts.get(role) ?? new Map();
		const parts = known.get(member) ?? this.#partsOf(member, role);
		this.#parts.set(role, known.set(member, parts));
		return parts;
	}

	#partsOf(member: Member, role: Role): readonly [Check, ...Check[]] {
		const presence = this.presence(member);
		if (presence.state !== 'passed') return [presence];
		const stopping = this.#stopping.filter(
			(one) => stoppedRoles(one)?.includes(role) && hostsOf(one).includes(member.name),
		);
		const broken = failedBy([...stopping, ...(role === 'prover' ? this.#cutFromCallers(member) : [])]);
		if (broken !== undefined || (role !== 'prover' && role !== 'submitter')) return [broken ?? presence];
		return [
			unrehearsed(member, role) ?? presence,
			...this.#steps(member, role).map((step) => this.#judge(member, step)),
		];
	}

	/** An alarm can precede the next rehearsal. */
	slot(member: Member, name: string): Check {
		const outcomes = this.#outcomes(member, 'proof').filter(({ target }) => target === name);
		// `slot-fails` names no sector size. It does not apply to a miner whose rehearsed proof passed where another miner's failed.
		const failsFor = (miner: ActorId): boolean =>
			this.situation.outcomes(member.id, miner).some((one) => one.target === name && one.passed === false);
		const isExempt = (): boolean => outcomes.some((one) => one.passed) && this.situation.miners.some(failsFor);
		const faults = this.faults('slot', member).filter(
			({ code, subject }) => subject === name && !(code === 'slot-fails' && isExempt()),
		);
		const untested = unknown('rehearsal-pending', `${member.name} has no slot that has proved for ${this.address}.`);
		const checks = outcomes.map((outcome) => this.#judgeSinceHang(member, outcome));
		return failedBy(faults) ?? anyOf(checks) ?? untested;
	}

	/** A hang often lies in the driver or the machine, so the member's other slots must prove again before they count. */
	#judgeSinceHang(member: Member, outcome: Outcome): Check {
		const ranWallMs = outcome.wallMs - (member.clockOffsetMs ?? 0);
		const isLater = ({ error, sinceWallMs }: Incident): boolean => error === 'prover-hung' && sinceWallMs > ranWallMs;
		const incidents = this.faults('slot', member).filter(isLater);
		if (incidents.length === 0) return this.#judge(member, outcome);
		const owed = this.#judge(member, { step: outcome.step, target: outcome.target });
		return owed.state === 'unknown' ? { ...owed, incidents } : owed;
	}

	/** The slots that the member rehearses for the miner. */
	rehearsedSlots(member: Member): readonly string[] {
		return this.#outcomes(member, 'proof').map(({ target }) => target);
	}

	/**
	 * The prover's link to each storage node that holds sectors. Without the chain's list, that may be any. A caller that
	 * supplies the vanilla proofs replaces a broken link.
	 */
	links(prover: Member, countsCaller = true): readonly { readonly holder: Member; readonly check: Check }[] {
		const outcomes = new Map(this.#outcomes(prover, 'storage').map((outcome) => [outcome.target, outcome]));
		this.#holders ??= this.#findHolders();
		return this.#holders.map((holder) => {
			const { passed = null, wallMs = 0, validMs = 0 } = outcomes.get(holder.id) ?? {};
			// A tunnel that drops large packets may hold back the prover's alarm, so a link between sites must pass again.
			const isOutdated = prover.site !== holder.site && wallMs - (prover.clockOffsetMs ?? 0) < this.#stalledWallMs;
			const outcome = {
				step: 'storage',
				target: holder.name,
				passed: passed && (isOutdated ? null : true),
				wallMs,
				validMs,
			};
			const cut = failedBy(this.#cut(prover, holder));
			const supply = cut && countsCaller ? this.#supply(prover) : undefined;
			return { holder, check: supply ?? cut ?? this.#judge(prover, outcome) };
		});
	}

	/** Without the chain's list of sectors, the mesh cannot tell that any of them has a copy. */
	sectorsLostWith(holders: readonly Member[]): number {
		const names = holders.map(({ name }) => name);
		if (this.summary === undefined) return names.length === 0 ? 0 : Infinity;
		return sectorsLostWith(this.summary, names);
	}

	/** Only the callers on which the miner depends. A mesh that submits needs none for its deadlines. */
	callers(): readonly Caller[] {
		this.#callers ??= this.#findCallers();
		return this.#callers;
	}

	/** True if the miner software proves and sends without the mesh, which only watches or makes shadow proofs. */
	isIndependent(): boolean {
		const { situation, miner } = this;
		const mayHaveAdapter = (member: Member): boolean => isAssigned(member, miner) && !member.profile?.adapters;
		this.#isIndependent ??=
			!isSubmitting(situation, miner) &&
			!isUnfollowed(situation, miner) &&
			this.callers().length === 0 &&
			(this.members('prover').length === 0 || !situation.members.some(mayHaveAdapter));
		return this.#isIndependent;
	}

	/** True if the mesh has no prover for the miner, and needs none. */
	isOnlyWatched(): boolean {
		return this.isIndependent() && this.members('prover').length === 0;
	}

	/** False if another system follows the chain, and requests the proofs or is the only one to make them. */
	needsChain(): boolean {
		if (this.isOnlyWatched()) return false;
		return this.situation.modeOf(this.miner) !== 'watch' && !this.callers().some(({ needsWindow }) => needsWindow);
	}

	/** True if the caller supplies the vanilla proofs that the storage nodes cannot. */
	isReadByCaller(): boolean {
		return this.#suppliers('always', 'on-demand').length > 0;
	}

	/** The faults that separate every adapter of the caller from the member. */
	cutFrom({ adapters }: Caller, member: Member): readonly Incident[] {
		const faults = adapters.map((adapter) => this.#between(adapter.member, member));
		return faults.every((some) => some.length > 0) ? faults.flat() : [];
	}

	#findHolders(): readonly Member[] {
		const names = this.summary && new Set(holdersOf(this.summary));
		return names ? this.situation.members.filter(({ name }) => names.has(name)) : this.members('storage');
	}

	#findCallers(): readonly Caller[] {
		const offers = this.situation.members.flatMap((member) =>
			(isAssigned(member, this.miner) ? (member.profile?.adapters ?? []) : [])
				.filter(({ miners }) => miners?.includes(this.miner) ?? true)
				.map((adapter) => ({ member, ...adapter })),
		);
		const kinds = isSubmitting(this.situation, this.miner) ? (['winning'] as const) : (['window', 'winning'] as const);
		return kinds.flatMap((kind) => {
			const offered = offers.filter((offer) => offer[kind]);
			return [...Map.groupBy(offered, ({ caller, name }) => (PROGRAMS[caller].callsOneAddress ? caller : name))].map(
				([name, all]) => {
					const caller = all[0]?.caller as CallerKind;
					const [program, setup] = [PROGRAMS[caller], this.situation.setupOf(caller, this.miner)];
					const used = all.filter(({ lastRequestWallMs }) => !program.callsOneAddress || lastRequestWallMs !== null);
					const adapters = (used.length > 0 ? used : all).map(({ member, name: subject }) => {
						const faults = [...this.faults('adapter', member), ...this.faults('winning-adapter', member)].filter(
							(fault) => fault.subject === subject,
						);
						return {
							member,
							check: allOf(this.presence(member), member.state === 'up' ? failedBy(faults) : undefined),
						};
					});
					const verifierFaults = adapters.flatMap(({ member, check }) =>
						check.state === 'passed' ? this.faults('verifier', member) : [],
					);
					// Only the alarm of a caller that does not answer has a grace.
					const isSilent = adapters.some(
						({ check }) => check.state === 'failed' && check.incidents.some(({ graceEpochs }) => graceEpochs),
					);
					return {
						name,
						program,
						setup,
						provesItself: program.choosesWorker && !isSilent && !lacksFallback(setup, kind),
						hasLeft: all.every(({ member, connecting }) => member.state === 'up' && connecting === true),
						isSilent,
						isUntested: used.length === 0,
						needsWindow: kind === 'window',
						adapters,
						verifierFaults,
					};
				},
			);
		});
	}

	#cut(prover: Member, holder: Member): readonly Incident[] {
		return this.faults('link').filter((one) => one.nodes.includes(prover.name) && hostsOf(one).includes(holder.name));
	}

	/** The faults of the link between two members. Either end may report one. */
	#between(a: Member, b: Member): readonly Incident[] {
		const isOf = ({ nodes, node }: Incident, from: Member, to: Member): boolean =>
			node === to.name && nodes.includes(from.name);
		return a === b ? [] : this.#links.filter((one) => isOf(one, a, b) || isOf(one, b, a));
	}

	/**
	 * Curio sends the vanilla proofs to its adapter, and lotus-miner is offered only the provers that its adapter reaches.
	 * An adapter that reaches none withdraws. No copy of the sectors replaces that link.
	 */
	#cutFromCallers(prover: Member): readonly Incident[] {
		if (this.#links.length === 0) return [];
		const hasWithdrawn = this.faults('capacity').length > 0;
		const direct = this.callers().filter(
			({ program, needsWindow }) => needsWindow && (program.choosesWorker || hasWithdrawn),
		);
		return [
			...this.#suppliers('always').flatMap((one) => this.#between(prover, one)),
			...direct.flatMap((caller) => this.cutFrom(caller, prover)),
		];
	}

	/** Passes if the prover gets the vanilla proofs through an adapter: Curio sends them, and lotus-miner reads them on demand. */
	#supply(prover: Member): Check | undefined {
		const suppliers = this.#suppliers('always', 'on-demand');
		const isReached = suppliers.length > 0 && suppliers.every((one) => this.#between(prover, one).length === 0);
		return isReached ? anyOf(suppliers.map((one) => this.presence(one))) : undefined;
	}

	#suppliers(...when: readonly Program['suppliesVanilla'][]): readonly Member[] {
		const callers = this.callers().filter(
			(caller) => when.includes(caller.program.suppliesVanilla) && caller.needsWindow,
		);
		return callers.flatMap(({ adapters }) => adapters.flatMap(({ member }) => (member.state === 'up' ? member : [])));
	}

	/** A prover's steps include those of later releases. */
	#steps(member: Member, role: 'prover' | 'submitter'): readonly OwedStep[] {
		const all = this.situation.outcomes(member.id, this.miner);
		if (role === 'prover') {
			const [spool = { step: 'spool', target: 'spool' }] = this.#outcomes(member, 'spool');
			return [spool, ...all.filter(({ step }) => !['spool', 'storage', 'proof', 'submission'].includes(step))];
		}
		const [submission = { step: 'submission', target: 'the sender' }] = this.#outcomes(member, 'submission');
		// A submitter needs the verifying key alone, so a fault of another file explains the step.
		return [submission, ...(this.faults('params', member).length > 0 ? [] : this.#outcomes(member, 'params'))];
	}

	/** A failed step is a doubt until its alarm has arrived. */
	#judge(member: Member, outcome: OwedStep): Check {
		const isOfStep = (incident: Incident): boolean =>
			incident.nodes.includes(member.name) &&
			(incident.code === 'rehearsal-failed' || incident.component === 'params') &&
			(incident.component === 'read') === (outcome.step === 'storage');
		const alarms = outcome.passed === false ? this.incidents.filter(isOfStep) : [];
		return failedBy(alarms) ?? fromRehearsal(member, outcome, this.situation.wallMs);
	}

	#outcomes({ id }: Member, step: string): readonly Outcome[] {
		return this.situation.outcomes(id, this.miner).filter((outcome) => outcome.step === step);
	}

	/** `isOurs` tells by name whether a member works for the miner. */
	#concerns(incident: Incident, isOurs: ReadonlyMap<string, boolean>): boolean {
		const named = minersOf(incident);
		if (named !== undefined) return named.includes(this.address);
		const hosts = hostsOf(incident).filter((name) => isOurs.has(name));
		return hosts.length === 0 || hosts.some((name) => isOurs.get(name));
	}
}
