/** Combines a miner's components into what "safe" requires: a tested path for every sector. */
import type { Role } from '../../../domain/roster.ts';
import { headline, type Incident } from '../alarms/incident.ts';
import type { Member } from '../observations/members/members.ts';
import { areHoldersWithheld } from '../observations/sectors/holders.ts';
import { probeDoubt, proxyDoubt } from './miner-software.ts';
import { allOf, anyOf, type Check, type Checks, failedBy } from './path/checks.ts';
import { fromSummary, unknown } from './path/evidence.ts';
import { type MinerPath, WINNING } from './path/miner-path.ts';
import { isSubmitting, isUnfollowed } from './path/situation.ts';

/** One check for each part that the miner needs. A reserve slot counts only while the plan shows that it is fast enough. */
export function wholePath(path: MinerPath, countsReserves: boolean): Checks {
	const { situation, miner } = path;
	const role = (name: Role): Check =>
		anyOf(path.members(name).map((member) => allOf(...path.parts(member, name)))) ?? missing(path, name);
	const isIndependent = path.isIndependent();
	const needed: Checks = isIndependent
		? [checkedStorage(path)]
		: [anyProver(path, countsReserves, true) ?? missing(path, 'prover'), winning(path)];
	const proving: Checks = [
		...needed,
		...callers(path),
		callerReads(path),
		callerPays(path),
		probeDoubt(path),
		proxyDoubt(path),
	];
	const storage = path.members('storage');
	if (isUnfollowed(situation, miner)) {
		const nodes = storage.flatMap((member) => path.parts(member, 'storage'));
		return [...proving, ...[failedBy(path.faults('path')), ...nodes].map((check) => unlessCopied(path, check))];
	}
	const chain = role('chain');
	if ((isIndependent || !path.needsChain()) && chain.state === 'failed') {
		const effect = isIndependent ? 'It would not notice a late proof.' : 'It still answers requests.';
		const reason = `The mesh cannot see the chain for ${path.address}. ${effect}`;
		return [{ ...unknown('state-unread', reason, chain.incidents[0]?.fix), incidents: chain.incidents }, ...proving];
	}
	const own: Checks = [sectors(path), chain, ...proving];
	// Without a storage node no sector counts as at risk, because another system may read them.
	const stored = storage.length > 0 ? undefined : missing(path, 'storage');
	return isSubmitting(situation, miner) ? [...own, withMissingKeys(path, role('submitter')), stored] : own;
}

/** Passes if the storage nodes that work can check every sector. */
function checkedStorage(path: MinerPath): Check {
	const nodes = path.members('storage').map((member) => ({
		member,
		check: allOf(...path.parts(member, 'storage'), failedBy(path.faults('read', member))),
	}));
	const lost = path.sectorsLostWith(nodes.flatMap(({ member, check }) => (check.state === 'passed' ? [] : member)));
	const [first = missing(path, 'storage'), ...rest] = nodes.map(({ check }) => check);
	const check = lost === 0 ? (anyOf([first, ...rest]) as Check) : allOf(first, ...rest);
	return check.state === 'failed' ? { ...check, sectors: lost } : check;
}

/** A submitter without the key gives up its role. That fault counts once no other submitter is left. */
function withMissingKeys(path: MinerPath, submitters: Check): Check {
	const isLost = submitters.state === 'failed' || path.members('submitter').length === 0;
	return isLost ? allOf(submitters, failedBy(path.faults('submitter'))) : submitters;
}

/** True if the mesh could prove every sector that is still readable, without the other system. */
export function canProveAlone(path: MinerPath, countsReserves: boolean): boolean {
	const provers = anyProver(path, countsReserves, false);
	const chain = anyOf(path.members('chain').map((member) => allOf(...path.parts(member, 'chain'))));
	const active = fromSummary(path, path.situation.epoch);
	return path.members('storage').length > 0 && [active, provers, chain].every((one) => one?.state === 'passed');
}

/** A dead caller costs blocks, also after the mesh has taken over the deadlines. */
export function deadCallerFaults(path: MinerPath): readonly Incident[] {
	return path.callers().flatMap(({ isSilent, adapters }) => {
		const check = anyOf(adapters.map((adapter) => adapter.check));
		return isSilent && check?.state === 'failed' ? check.incidents : [];
	});
}

/** True if the members that do not respond have all that the miner needs. They may be proving it behind a split. */
export function mayBeProvenElsewhere(path: MinerPath): boolean {
	if (path.isIndependent()) return false;
	const { noHolder = 0, live = 0 } = path.summary ?? {};
	// Each side holds only a part of the sectors.
	if (noHolder > 0 && noHolder < live) return false;
	const isAway = ({ state }: Member): boolean => state === 'down';
	const roles: Role[] = provesOnRequest(path) || !path.needsChain() ? ['prover'] : ['prover', 'chain', 'storage'];
	if (isSubmitting(path.situation, path.miner)) roles.push('submitter');
	const isCalled = path.callers().every(({ adapters }) => adapters.some(({ member }) => isAway(member)));
	return isCalled && roles.every((role) => path.members(role).some(isAway));
}

/** True if the mesh makes a proof only when another system asks for it. */
export function provesOnRequest(path: MinerPath): boolean {
	const { situation, miner } = path;
	if (isSubmitting(situation, miner) || path.isOnlyWatched()) return false;
	return situation.modeOf(miner) !== 'shadow' || isUnfollowed(situation, miner) || path.members('storage').length === 0;
}

/** Without the chain's list of sectors, the mesh cannot tell whether another storage node makes up for a fault. */
function unlessCopied(path: MinerPath, check: Check | undefined): Check | undefined {
	if (check?.state !== 'failed' || path.members('storage').length < 2 || !isUnfollowed(path.situation, path.miner))
		return check;
	const { incidents } = check;
	const first = incidents.find(({ causedBy }) => causedBy === undefined) ?? (incidents[0] as Incident);
	const reason = `${headline(first)}. Without a chain node, the mesh cannot tell whether every sector has another copy.`;
	return { ...unknown('state-unread', reason, first.fix), incidents };
}

function missing({ address }: MinerPath, role: Role): Check {
	const fix = 'Compare `poster-node roster show` with `poster-node nodes`.';
	return unknown('role-missing', `No member runs as a ${role} node for ${address}.`, fix);
}

/** A storage node that has just stopped explains the missing sectors better. */
function sectors(path: MinerPath): Check {
	const evidence = fromSummary(path, path.situation.epoch);
	if (evidence.state === 'passed' || evidence.doubt !== 'unconfirmed') return evidence;
	const presences = path.members('storage').map((member) => path.presence(member));
	return presences.find(({ state }) => state === 'unknown') ?? evidence;
}

/** One prover needs every sector of a partition, so two provers that each reach a part of them are no path. */
function anyProver(path: MinerPath, countsReserves: boolean, countsCaller: boolean): Check | undefined {
	const provers = path.members('prover').map((member) => ({ member, own: prover(path, member, countsReserves) }));
	const ageOf = (check: Check): number => (check.state === 'passed' ? check.ageMs : Number.MAX_VALUE);
	const checks: Check[] = [];
	// Each prover has a link to each storage node, so the search ends at the first whole path.
	for (const { member, own } of provers.sort((a, b) => ageOf(a.own) - ageOf(b.own))) {
		const check = member.state === 'up' ? allOf(own, unlessCopied(path, reads(path, member, countsCaller))) : own;
		if (check.state === 'passed') return check;
		checks.push(check);
	}
	return anyOf(checks);
}

function prover(path: MinerPath, member: Member, countsReserves: boolean): Check {
	const own = allOf(...path.parts(member, 'prover'));
	if (member.state !== 'up') return own;
	const { slots = [], reserves = [] } = member.profile ?? {};
	const inService = [...slots, ...reserves].filter(({ miners }) => miners?.includes(path.miner) ?? true);
	const isCounted = (name: string): boolean =>
		name !== WINNING && (countsReserves || !reserves.some((reserve) => reserve.name === name));
	const names = new Set([...path.rehearsedSlots(member), ...inService.map(({ name = '' }) => name)]);
	// A slot that is out of service is in neither list if the member does not rehearse.
	const slot = anyOf([...names].filter(isCounted).map((name) => path.slot(member, name)));
	return allOf(own, slot ?? failedBy(path.faults('slot', member)) ?? path.slot(member, ''));
}

/** Undefined if no storage node of the mesh serves a sector. `sectors` judges whether one should. */
function reads(path: MinerPath, prover: Member, countsCaller: boolean): Check | undefined {
	if (path.summary !== undefined && areHoldersWithheld(path.summary)) {
		const reason = `The chain node does not tell this member who holds the sectors of ${path.address}.`;
		return unknown('earlier-release', reason, 'Ask a member that works for the miner, or upgrade the chain nodes.');
	}
	const links = path.links(prover, countsCaller).map(({ holder, check }) => {
		const [serving] = path.parts(holder, 'storage');
		return { holder, check: serving.state === 'passed' ? check : serving };
	});
	const lost = path.sectorsLostWith(links.filter(({ check }) => check.state !== 'passed').map(({ holder }) => holder));
	const working = links.filter(({ check }) => check.state === 'passed');
	const [first, ...rest] = (lost === 0 && working.length > 0 ? working : links).map(({ check }) => check);
	const all = first && allOf(first, ...rest);
	if (all?.state !== 'failed') return all;
	// Any other fault of the storage may have taken the second copy.
	const others = path.members('storage').flatMap((member) => path.parts(member, 'storage'));
	return { ...allOf(all, ...others, failedBy(path.faults('path'))), sectors: lost } as Check;
}

/** If the mesh makes WinningPoSt for the miner, one member must be able to. An adapter asks it directly. */
function winning(path: MinerPath): Check | undefined {
	const members = path.situation.members.filter((member) => path.rehearsedSlots(member).includes(WINNING));
	const askers = path.callers().filter(({ needsWindow, provesItself }) => !needsWindow && !provesItself);
	const check = (member: Member): Check =>
		failedBy(askers.flatMap((caller) => path.cutFrom(caller, member))) ?? path.slot(member, WINNING);
	return anyOf(members.map((member) => (member.state === 'up' ? check(member) : path.presence(member))));
}

/**
 * A program that supplies no vanilla proofs still skips the sectors that its own machine cannot see. The adapter usually
 * runs there, so its broken links may be those of the program's mounts.
 */
function callerReads(path: MinerPath): Check | undefined {
	const managers = path.callers().filter(({ program }) => program.suppliesVanilla === 'never');
	const faultsOf = (holder: Member): Incident[] => managers.flatMap((manager) => path.cutFrom(manager, holder));
	const cut = path.members('storage').filter((holder) => faultsOf(holder).length > 0);
	const incidents = cut.flatMap(faultsOf);
	const [first] = incidents;
	if (first === undefined || path.sectorsLostWith(cut) === 0) return undefined;
	const reason = `${headline(first)}. If this also breaks the mounts of ${managers[0]?.program.name}, it cannot prove their sectors.`;
	return { ...unknown('state-unread', reason, first.fix), incidents };
}

/** Such a fault is a warning if the mesh cannot tell whether it will cost a proof. */
function callerPays(path: MinerPath): Check | undefined {
	const incidents = path.faults('caller-sender').filter(({ severity }) => severity === 'warning');
	const [first] = incidents;
	return first && { ...unknown('state-unread', first.detail, first.fix), incidents };
}

function callers(path: MinerPath): readonly Check[] {
	const { situation, address } = path;
	const all = path.callers();
	const checks = all.flatMap((caller): Check | never[] => {
		const { program, setup, provesItself, isSilent, needsWindow, adapters, verifierFaults } = caller;
		if (verifierFaults.length > 0) return failedBy(verifierFaults) as Check;
		const check = anyOf(adapters.map((adapter) => adapter.check)) as Check;
		if (check.state === 'failed' && isSilent && !needsWindow) return [];
		if (check.state === 'passed' || !provesItself) return check;
		const { hasBuiltin, otherWorkers } = setup.window;
		const reason =
			hasBuiltin || otherWorkers > 0
				? `${program.name} cannot use the mesh, and falls back to a prover that the mesh cannot test.`
				: `${program.name} cannot use the mesh. If its built-in prover is disabled, it proves nothing. No member can read its config.`;
		return needsWindow ? unknown('no-adapter', reason, 'Run `poster-node alerts` for the cause.') : [];
	});
	// Release 0.6 only warns of a lotus-miner that requests nothing.
	const silent = path.incidents.find((incident) => incident.component === 'caller');
	if (silent !== undefined && !isSubmitting(situation, path.miner))
		checks.push(unknown('no-adapter', silent.detail, silent.fix));
	// Members before release 0.6 do not list their adapters.
	const unlisted = situation.members.filter(({ profile }) => profile?.adapters === undefined);
	const faults = unlisted.flatMap((member) => path.faults('adapter', member));
	if (faults.length > 0) checks.push(failedBy(faults) as Check);
	if (!provesOnRequest(path) || all.some(({ needsWindow }) => needsWindow)) return checks;
	const [older] = unlisted;
	const canShadow = path.isIndependent() && path.members('storage').length > 0;
	const shadow = canShadow
		? ` If your miner software proves by itself, run \`poster-node mode ${address} shadow\`.`
		: '';
	const reason = `No member takes WindowPoSt requests for ${address}, so the mesh proves no deadline for it.`;
	return [
		...checks,
		older === undefined
			? unknown(
					'no-adapter',
					reason,
					`Connect lotus-miner, Curio or Damocles as docs/guides/attach.md describes.${shadow}`,
				)
			: unknown(
					'earlier-release',
					`${older.name} has not listed its adapters.`,
					`If this lasts, upgrade ${older.name}.`,
				),
	];
}
