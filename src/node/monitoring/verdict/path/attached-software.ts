/**
 * Finds the software that requests a miner's proofs through the mesh's adapters. Each entry is for one kind of proof,
 * so a program that requests both WindowPoSt and WinningPoSt appears twice.
 *
 * Such a program is called attached. An `Offer` is one adapter on one member, as its profile lists it. `findAttached`
 * groups the offers by the program that they serve, and `describeAttached` checks each group.
 *
 * Invariant: an adapter counts as a spare only if the program may use it. Curio calls one configured address, so once
 * an adapter has had a request, those that have had none do not count.
 *
 * Example: node-1 and node-2 both run a Curio adapter. At first the entry has both, and `isUntested` is set. After
 * Curio's first request to node-1, it has only that adapter.
 */

import type { ActorId } from '../../../../domain/ids.ts';
import type { Component } from '../../../../domain/monitoring/path.ts';
import type { ProgramKind } from '../../../../domain/program-kinds.ts';
import type { Program } from '../../../programs/common/program.ts';
import { lacksFallback, type ProgramSetup } from '../../../programs/common/setup.ts';
import { PROGRAMS } from '../../../programs/index.ts';
import type { Incident } from '../../alarms/incident.ts';
import type { Member } from '../../observations/members/members.ts';
import { type Offer, offersFor } from '../../observations/miner-software/find-software.ts';
import { allOf, type Check, failedBy } from './checks.ts';
import { isSubmitting, type Situation } from './situation.ts';

export interface AttachedSoftware {
	readonly program: Program;
	readonly setup: ProgramSetup;
	/** Without the mesh, a running lotus-miner may have its own prover or other workers. Curio and Damocles have neither. */
	readonly provesItself: boolean;
	/** All its adapters run, but none is registered with it, as after the mesh has handed a deadline back. */
	readonly hasLeft: boolean;
	/** It does not answer the mesh's calls. */
	readonly isSilent: boolean;
	/** Curio keeps no session, so only a request shows that it is set up to use the mesh. */
	readonly isUntested: boolean;
	/** The miner's deadlines depend on it, and not only its blocks. */
	readonly needsWindow: boolean;
	/** The members that can take its requests. One that works is enough. */
	readonly adapters: readonly { readonly member: Member; readonly check: Check }[];
	/**
	 * The faults of members that take its requests but cannot verify the proofs. A second adapter does not cover them,
	 * because the program chooses which one it calls.
	 */
	readonly verifierFaults: readonly Incident[];
}

/** What this file needs of a `MinerPath`. */
interface Path {
	readonly situation: Situation;
	readonly miner: ActorId;
	faults(component: Component, member: Member): readonly Incident[];
	presenceCheck(member: Member): Check;
}

type ProofKind = 'window' | 'winning';

export function findAttached(path: Path): readonly AttachedSoftware[] {
	const kinds: readonly ProofKind[] = isSubmitting(path.situation, path.miner) ? ['winning'] : ['window', 'winning'];
	return kinds.flatMap((kind) => callersFor(path, kind));
}

/** This ignores the mode. Beside standby, an attached program still asks the mesh for the proofs that it sends itself. */
export function callersFor(path: Path, kind: ProofKind): readonly AttachedSoftware[] {
	const { situation, miner } = path;
	const offered = offersFor(situation.members, situation.setupOf, miner).filter((offer) => offer[kind]);
	const bySoftware = Map.groupBy(offered, ({ caller, name }) => (PROGRAMS[caller].callsOneAddress ? caller : name));
	return [...bySoftware.values()].map((group) => describeAttached(path, kind, group));
}

function describeAttached(path: Path, kind: ProofKind, offers: readonly Offer[]): AttachedSoftware {
	const programKind = offers[0]?.caller as ProgramKind;
	const program = PROGRAMS[programKind];
	const setup = path.situation.setupOf(programKind, path.miner);
	const called = offers.filter(({ lastRequestWallMs }) => !program.callsOneAddress || lastRequestWallMs !== null);
	const usable = called.length > 0 ? called : offers;
	const adapters = usable.map((offer) => ({ member: offer.member, check: adapterCheck(path, offer) }));
	const verifierFaults = adapters.flatMap(({ member, check }) =>
		check.state === 'passed' ? path.faults('verifier', member) : [],
	);
	// An adapter's alarm has `graceEpochs` only if the program does not answer, because that may be a restart.
	const isSilent = adapters.some(
		({ check }) => check.state === 'failed' && check.incidents.some(({ graceEpochs }) => graceEpochs),
	);
	return {
		program,
		setup,
		provesItself: program.choosesWorker && !isSilent && !lacksFallback(setup, kind),
		hasLeft: offers.every(({ member, connecting }) => member.state === 'up' && connecting === true),
		isSilent,
		isUntested: called.length === 0,
		needsWindow: kind === 'window',
		adapters,
		verifierFaults,
	};
}

function adapterCheck(path: Path, { member, name }: Offer): Check {
	const ofMember = [...path.faults('adapter', member), ...path.faults('winning-adapter', member)];
	const faults = ofMember.filter(({ subject }) => subject === name);
	return allOf(path.presenceCheck(member), member.state === 'up' ? failedBy(faults) : undefined);
}
