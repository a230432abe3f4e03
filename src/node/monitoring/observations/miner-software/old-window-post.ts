/**
 * Says whether the miner software may still send a miner's WindowPoSt. Active mode does not stop it: only its own setting
 * does. The time in between is a change-over, in which the core protects that software's proofs as standby does. The
 * verdict, the pages and `maintenance` then expect its skips to land.
 *
 * Invariant: the WindowPoSt counts as off only on evidence from the running process. A refused token, a cordon, or a
 * file that the process may not have read is none. The last evidence holds while that process or our node is down.
 * A proof that the mesh did not send outweighs every setting, and also counts without an entry (other-sender.ts).
 *
 * Example: the operator sets DisableWindowPoSt in lotus-miner's config.toml. The state stays `may-send` until
 * lotus-miner has started after that edit.
 */
import { CHAIN_TIMING } from '../../../../domain/chain/chain-timing.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import type { OldWindowPost } from '../../../../domain/modes/mode.ts';
import type { ProgramKind } from '../../../../domain/program-kinds.ts';
import { listText } from '../../../../text/lists.ts';
import type { SharedValues } from '../../../base/messaging/shared-values.ts';
import type { Needs } from '../../../base/node-base.ts';
import { setupsIn, unreadText } from '../../../programs/common/setup.ts';
import { PROGRAMS } from '../../../programs/index.ts';
import type { Member, MemberDirectory } from '../members/members.ts';
import { findSoftware } from './find-software.ts';
import { awaitsLanding, type OtherSender, otherSenderNotes } from './other-sender.ts';
import { MACHINES, probedMachines, type SharedMachine, type SoftwareMachine } from './probes/machines.ts';
import { machineKey } from './skips/skipped-stores.ts';

type Values = Pick<SharedValues, 'list'>;

const NO_ENTRY =
	'Another program has landed proofs of this miner. Add its [[miner_software]] entry, so that the mesh can check its WindowPoSt.';

const STILL_LANDS =
	'Another program has landed a proof, although the settings say that WindowPoSt is off. Look for a further instance of your miner software, or a variable that overrides its config. Then restart that software.';

/** For the proving path, which an error of monitoring must not stop. After one, the software counts as still sending. */
export function oldWindowPostLookup(
	{ tasks, values }: Needs<'tasks' | 'values'>,
	members: Pick<MemberDirectory, 'list'>,
): (miner: ActorId) => OldWindowPost {
	return (miner) => {
		let found: OldWindowPost = { state: 'may-send', missing: 'This node has failed to check it. See its log.' };
		tasks.guard('old-window-post', () => {
			found = oldWindowPostOf(values, members.list(), miner);
		})();
		return found;
	};
}

/** It uses only what the members publish, so they all agree. */
export function oldWindowPostOf(values: Values, members: readonly Member[], miner: ActorId): OldWindowPost {
	const settings = bySettings(values, members, miner);
	const notes = otherSenderNotes(values, miner);
	// The note of a member that is down may predate the other program's last proof.
	const lastClose = Math.max(...notes.map(({ close = -Infinity }) => close));
	const isMeshLatest = notes.some((note) => note.isMeshLatest && (note.close ?? -Infinity) === lastClose);
	const isUnseen = isMeshLatest && !isKnownOn(values, members, miner);
	const missing = settings.missing ?? missingOnChain(settings, notes, () => probedMachines(values, members, miner));
	return {
		...settings,
		...(missing && { state: 'may-send', missing }),
		...(isUnseen && { isUnseen }),
		...(awaitsLanding(notes) && { awaitsLanding: true }),
	};
}

/** A landed proof outweighs the settings. If they say "off", it counts until that software's next restart. */
function missingOnChain(
	{ state }: OldWindowPost,
	notes: readonly OtherSender[],
	machines: () => readonly SoftwareMachine[],
): string | undefined {
	if (state === 'unrecorded') return notes.some(({ close }) => close !== undefined) ? NO_ENTRY : undefined;
	const hasLanded = ({ close = -Infinity, offEpoch = Infinity }: OtherSender): boolean => {
		// A proof of a deadline that was already open may have been on its way.
		const open = close - CHAIN_TIMING.challengeWindow;
		const senders = machines().filter(({ workerFor }) => workerFor === undefined);
		return open > offEpoch && senders.every(({ restartEpoch = -Infinity }) => open > restartEpoch);
	};
	return notes.some(hasLanded) ? STILL_LANDS : undefined;
}

/** True if the program's config, or one of its machines, says that its WindowPoSt is on. */
export function isKnownOn(values: Values, members: readonly Member[], miner: ActorId): boolean {
	if (findSoftware(members, setupsIn(values), miner).setup.isOff === false) return true;
	const clusters = values.list(MACHINES).flatMap(({ value }) => value.filter(({ miners }) => miners.includes(miner)));
	const machines = clusters.flatMap((cluster) => cluster.machines).flatMap((one) => [one, ...(one.unrecorded ?? [])]);
	return machines.some(({ isOff }) => isOff === false);
}

function bySettings(values: Values, members: readonly Member[], miner: ActorId): OldWindowPost {
	const entries = members.flatMap(({ profile }) => profile?.software ?? []);
	const recorded = new Set(entries.flatMap(({ program, miners }) => (miners.includes(miner) ? program : [])));
	const missingFor = (kind: ProgramKind): string | undefined =>
		PROGRAMS[kind].off === undefined
			? missingInMachines(values, members, miner, kind)
			: missingInSetup(values, miner, kind);
	if (recorded.size === 0) {
		// An adapter's section can also give us the program's settings.
		const { kind } = findSoftware(members, setupsIn(values), miner);
		return { state: kind !== undefined && missingFor(kind) === undefined ? 'off' : 'unrecorded' };
	}
	const missing = [...recorded].flatMap((kind) => missingFor(kind) ?? []);
	return missing.length === 0 ? { state: 'off' } : { state: 'may-send', missing: missing.join(' ') };
}

/** For a program whose config file has the setting. */
function missingInSetup(values: Values, miner: ActorId, kind: ProgramKind): string | undefined {
	const { name, settingsAdvice, takeOverAdvice } = PROGRAMS[kind];
	const setup = setupsIn(values)(kind, miner);
	if (setup.isOff === undefined)
		return `The mesh cannot read the settings of ${name}.${unreadText(setup)} ${settingsAdvice} and api in its [[miner_software]] entry.`;
	if (!setup.isOff) return `${name} still has its WindowPoSt on. ${takeOverAdvice}`;
	if (setup.awaitsRestart) return `The config of ${name} has changed since its start. Restart it.`;
	return setup.awaitsRestart === false ? undefined : unconfirmed(name);
}

/** For a program whose machines each list their tasks. */
function missingInMachines(
	values: Values,
	members: readonly Member[],
	miner: ActorId,
	kind: ProgramKind,
): string | undefined {
	const { name, takeOverAdvice } = PROGRAMS[kind];
	const membersById = new Map(members.map((member) => [member.id, member]));
	const clusters = values.list(MACHINES).flatMap(({ author, value }) => {
		const namedBy = membersById.get(author);
		const ofMiner = value.filter(({ program = kind, miners }) => program === kind && miners.includes(miner));
		return namedBy === undefined ? [] : ofMiner.map((cluster) => ({ ...cluster, namedBy }));
	});
	const reports = clusters.flatMap(({ machines, namedBy }) => machines.map((machine) => ({ ...machine, namedBy })));
	// A value that release 0.15 has stored names neither the program nor the tasks.
	if (reports.length === 0 || clusters.some(({ program }) => program === undefined)) return unconfirmed(name);
	// A member that is down, or that cannot reach the machine, knows only an earlier answer.
	const latest = (all: typeof reports): typeof reports => {
		const fresh = all.filter(({ isUp, namedBy }) => isUp && namedBy.state !== 'down');
		return fresh.length > 0 ? fresh : all;
	};
	const unrecorded = latest(reports.filter((one) => one.unrecorded))
		.flatMap((one) => one.unrecorded ?? [])
		.filter(({ address }) => !reports.some((one) => one.address === address));
	const answers = [
		...Map.groupBy(reports, machineKey).values().map(latest),
		...Map.groupBy(unrecorded, ({ address }) => address).values(),
	];
	const on: string[] = [];
	const unknown: string[] = [];
	for (const all of answers) {
		const { address } = all[0] as SharedMachine;
		if (all.some(({ isOff }) => isOff === false)) on.push(address);
		else if (!all.some(({ isOff }) => isOff)) unknown.push(address);
	}
	if (on.length > 0) return `${name} still has its WindowPoSt on, on ${listText(on, 'machines')}. ${takeOverAdvice}`;
	if (unknown.length > 0)
		return `The mesh cannot read the tasks of ${name} on ${listText(unknown, 'machines')}. Repair the cause that \`poster-node alerts\` shows, let a member with the [[miner_software]] entry reach their API, or make that entry name the present machines.`;
	// Only a null shows that a member has asked in vain. A machine that was not asked lacks the field.
	if (reports.some((one) => one.unrecorded) || !reports.some((one) => one.unrecorded === null)) return undefined;
	return `${name} has not listed its machines. A member with its [[miner_software]] entry must reach /debug/service-discovery at its api.`;
}

function unconfirmed(name: string): string {
	return `${name} has not confirmed that its WindowPoSt is off. A member with its [[miner_software]] entry must reach its api.`;
}
