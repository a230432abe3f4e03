/**
 * Lets a new config share its GPUs with the Lotus, Curio and Damocles processes on this machine, here called sealers.
 *
 * Two programs that prove on one card at once can run out of its memory. A sealer takes a lock file in its TMPDIR while
 * it uses the GPU (bellperson `gpu/locks.rs`). A slot with that folder as its `lock_dir` takes turns with it. Where
 * that cannot work, the card is left out, unless the operator has asked for it. Either way there is a note.
 */
import { execFile } from 'node:child_process';
import { constants } from 'node:fs';
import { access, stat } from 'node:fs/promises';
import { isAbsolute, join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { limits } from '../../../domain/limits.ts';
import { parseList } from '../../../input/values.ts';
import type { Card } from '../../../io/native/gpu/cards.ts';
import type { Table } from '../../base/config/load/normalize.ts';
import { areAlike, hasOwnNumbers, isVisible } from '../../base/config/resolve/gpus.ts';
import { minerProcesses } from '../../programs/common/processes.ts';
import { PROCESS_NAMES, PROGRAMS } from '../../programs/index.ts';

/** Only a SupraSeal build contains this log line (bellperson `groth16/prover/supraseal.rs`). */
const SUPRASEAL = 'with SupraSeal is being used';
const TREE_BUILDERS = ['FIL_PROOFS_USE_GPU_COLUMN_BUILDER', 'FIL_PROOFS_USE_GPU_TREE_BUILDER'];
/** A reboot may remove these folders, and a slot is out of service without its `lock_dir`. */
const VOLATILE = /^\/(tmp|var\/tmp|run|dev\/shm)\//;
const SEPARATE_ADVICE = 'Keep it off this card, with the UUIDs of its own cards in its CUDA_VISIBLE_DEVICES';
const MANUAL = 'docs/gpus.md#sharing-a-gpu-with-a-sealer';

/** `lockDir` is the folder of a lock that a slot can share. `obstacle` says why no lock is enough, and the remedy. */
type Lock = { readonly lockDir?: string; readonly obstacle?: string };

interface Sealer extends Lock {
	readonly pid: number;
	readonly program: string;
	readonly env: NodeJS.ProcessEnv;
}

const UNSEEN_SEALER: Sealer = {
	pid: -1,
	program: 'the miner software',
	env: {},
	obstacle: "It is stopped, or hidden from this user. Keep it off this card, or set the slot's lock_dir to its TMPDIR",
};

export interface Neighbours {
	/** Where the proc filesystem is mounted. */
	readonly proc: string;
	/** The machine has miner software, which need not be running or visible to this user. */
	readonly hasMiner: boolean;
	/** The operator has asked for these cards, so none is left out. */
	readonly areChosen: boolean;
}

/** Returns the slots that stay, with `lock_dir` where that works. Adds a note for each card that a sealer may use. */
export async function shareLocks(
	slots: readonly Table[],
	cards: readonly Card[],
	{ proc, hasMiner, areChosen }: Neighbours,
	notes: string[],
): Promise<Table[]> {
	const isUsed = ({ index }: Card): boolean => slots.some(({ device }) => device === index);
	if (!cards.some(isUsed)) return [...slots];
	const sealers = await findSealers(cards, proc);
	if (sealers.length === 0 && !hasMiner)
		notes.push(`No miner software was seen running here. If it will use the same GPU, see ${MANUAL}.`);
	if (sealers.length === 0 && hasMiner) sealers.push(UNSEEN_SEALER);
	const result: Table[] = [];
	for (const slot of slots) {
		const card = cards.find(({ index }) => index === slot['device']);
		const users = card === undefined ? [] : usersOf(card, cards, sealers);
		// A lock can serve only one slot, so look for a sealer whose lock no slot has yet.
		const isFree = (lock: string): boolean => [...slots, ...result].every((other) => other['lock_dir'] !== lock);
		const givenLock = slot['lock_dir'] as string | undefined;
		const lockDir = givenLock ?? users.find((user) => user.lockDir && isFree(user.lockDir))?.lockDir;
		const name = `GPU ${card?.index}`;
		const conflicts = users.flatMap((user) => conflictOf(user, lockDir) ?? []);
		if (conflicts.length > 0 && !areChosen) {
			notes.push(`Left out ${name}: ${conflicts[0]}. ${howToAdd([slot])} (${MANUAL}).`);
			continue;
		}
		result.push(lockDir === undefined ? slot : { ...slot, lock_dir: lockDir });
		notes.push(...new Set(users.map((user) => sharingNote(name, user, lockDir))));
	}
	return result;
}

/** The last step of the remedy for GPU slots that were left out. */
export function howToAdd(slots: readonly Table[]): string {
	const entries = slots.map(({ device }) => `{ kind = "gpu", device = ${Number(device)} }`).join(', ');
	return `Then put ${entries} into prover.slots, and make any CPU slot there { reserve = true }`;
}

function sharingNote(card: string, sealer: Sealer, slotLock: string | undefined): string {
	const conflict = conflictOf(sealer, slotLock);
	if (conflict !== undefined) return `${card} may run out of memory: ${conflict} (${MANUAL}).`;
	return `${card} takes turns with ${sealer.program} through the lock in ${sealer.lockDir} (${MANUAL}).`;
}

/** The reason and the remedy. Undefined if the sealer takes turns with a slot that has this lock. */
function conflictOf({ program, lockDir, obstacle }: Sealer, slotLock: string | undefined): string | undefined {
	if (obstacle === undefined && lockDir === slotLock) return undefined;
	const otherLock =
		slotLock === undefined
			? `Its lock in ${lockDir} can serve only one slot. ${SEPARATE_ADVICE}`
			: `The slot has another lock. Start it with ${slotLock} as its TMPDIR`;
	return `${program} can use it at the same time as this node. ${obstacle ?? otherLock}`;
}

/** Those that use the card now come first. */
function usersOf(card: Card, cards: readonly Card[], sealers: readonly Sealer[]): Sealer[] {
	const active = sealers.filter((sealer) => isOn(card, sealer));
	return [...new Set([...active, ...sealers.filter((sealer) => mayUse(card, cards, sealer))])];
}

function isOn({ users }: Card, sealer: Sealer): boolean {
	return users.some(({ pid }) => pid === sealer.pid);
}

function mayUse(card: Card, cards: readonly Card[], sealer: Sealer): boolean {
	const { env } = sealer;
	if ((env['BELLMAN_NO_GPU'] ?? '0') !== '0') return false;
	if (!hasOwnNumbers(env) || areAlike(cards)) return isVisible(card, env);
	// Its numbers may mean any card, unless nvidia-smi shows it on as many as it names.
	const isPlaced =
		cards.filter((one) => isOn(one, sealer)).length >= parseList(env['CUDA_VISIBLE_DEVICES'] ?? '').length;
	return isPlaced ? isOn(card, sealer) : true;
}

/** nvidia-smi does not list an idle sealer, and `proc` may hide that of another user. */
async function findSealers(cards: readonly Card[], proc: string): Promise<Sealer[]> {
	const programs = new Map(cards.flatMap(({ users }) => users.map(({ pid, program }) => [pid, program] as const)));
	const sealers: Sealer[] = [];
	for (const { pid, program, env } of await minerProcesses(proc, PROCESS_NAMES, programs))
		sealers.push({ pid, program, env: env ?? {}, ...(await lockOf(program, join(proc, String(pid)), env)) });
	return sealers;
}

/**
 * Finds the lock of a running sealer. `folder` is its /proc/PID, and `env` is undefined if this user cannot read it.
 */
async function lockOf(program: string, folder: string, env: NodeJS.ProcessEnv | undefined): Promise<Lock> {
	const owner = Object.values(PROGRAMS).find(({ discovery }) =>
		discovery.processNames.some((start) => program.startsWith(start)),
	);
	if (owner?.discovery.sharesGpuLock === false) return { obstacle: `${owner.name} shares no lock. ${SEPARATE_ADVICE}` };
	if (env === undefined)
		return { obstacle: `This user cannot read its TMPDIR. Set the slot's lock_dir to that folder, by default /tmp` };
	if (env['BELLPERSON_GPUS_PER_LOCK'])
		return { obstacle: `With BELLPERSON_GPUS_PER_LOCK it ignores the common lock. ${SEPARATE_ADVICE}` };
	const search = promisify(execFile)('grep', ['-qF', SUPRASEAL, join(folder, 'exe')], { timeout: limits.discoveryMs });
	if (await search.catch(() => undefined)) return { obstacle: `A SupraSeal build takes no lock. ${SEPARATE_ADVICE}` };
	const tmp = env['TMPDIR'] ?? '/tmp';
	const lockDir = resolve(tmp);
	if (!isAbsolute(tmp) || !(await isSameFolderFor(lockDir, folder).catch(() => false)))
		return {
			obstacle: `This node cannot reach its TMPDIR. Give it a TMPDIR that both can write, and set the slot's lock_dir to that`,
		};
	if (VOLATILE.test(lockDir))
		return { obstacle: `Make sure that ${lockDir} exists after a reboot, and set the slot's lock_dir to it` };
	if (!TREE_BUILDERS.some((name) => /^(1|true|yes|on)$/i.test(env[name] ?? ''))) return { lockDir };
	return { lockDir, obstacle: `Its PreCommit2 builds trees on the GPU, and ignores the lock. ${SEPARATE_ADVICE}` };
}

/** In a container, or with systemd's PrivateTmp, the same path names another folder. */
async function isSameFolderFor(path: string, processFolder: string): Promise<boolean> {
	await access(path, constants.W_OK);
	const [ours, theirs] = await Promise.all([stat(path), stat(join(processFolder, 'root', path))]);
	return ours.dev === theirs.dev && ours.ino === theirs.ino;
}
