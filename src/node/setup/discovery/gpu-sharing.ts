/**
 * Lets a new config share its GPUs with the Lotus, Curio and Damocles processes on this machine, here called sealers.
 *
 * Two programs that prove on one card at once can run out of its memory. A sealer takes a lock file in its TMPDIR while
 * it uses the GPU (bellperson `gpu/locks.rs`). A slot with that folder as its `lock_dir` takes turns with it. Where
 * that cannot work, the operator gets a note.
 */
import { execFile } from 'node:child_process';
import { constants } from 'node:fs';
import { access, stat } from 'node:fs/promises';
import { isAbsolute, join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { limits } from '../../../domain/limits.ts';
import type { Card } from '../../../io/native/gpu/cards.ts';
import type { Table } from '../../base/config/load/normalize.ts';
import { isVisible } from '../../base/config/resolve/gpus.ts';
import { minerProcesses } from '../../programs/common/processes.ts';
import { PROCESS_NAMES, PROGRAMS } from '../../programs/index.ts';

/** Only a SupraSeal build contains this log line (bellperson `groth16/prover/supraseal.rs`). */
const SUPRASEAL = 'with SupraSeal is being used';
/** A reboot may remove these folders, and a slot is out of service without its `lock_dir`. */
const VOLATILE = /^\/(tmp|var\/tmp|run|dev\/shm)\//;
const SEPARATE_ADVICE = 'Keep it off this card with CUDA_VISIBLE_DEVICES, or remove the slot';
const MANUAL = 'docs/gpus.md#sharing-a-gpu-with-a-sealer';

/** The folder of a lock that a slot can share, or else the reason and the remedy. */
type Lock = { readonly lockDir?: string; readonly obstacle?: string };

interface Sealer extends Lock {
	readonly pid: number;
	readonly program: string;
	readonly env: NodeJS.ProcessEnv;
}

/** Adds `lock_dir` where that works, and a note for each card that a sealer may use. `proc` is the proc filesystem. */
export async function shareLocks(
	slots: readonly Table[],
	cards: readonly Card[],
	proc: string,
	notes: string[],
): Promise<Table[]> {
	const result = [...slots];
	const used = cards.filter(({ index }) => slots.some(({ device }) => device === index));
	if (used.length === 0) return result;
	const sealers = await findSealers(used, proc);
	if (sealers.length === 0)
		notes.push(`No miner software was seen running here. If it will use the same GPU, see ${MANUAL}.`);
	for (const card of used) {
		const position = slots.findIndex(({ device }) => device === card.index);
		const slot = slots[position];
		const users = usersOf(card, sealers);
		// A lock can serve only one slot, so look for a sealer whose lock no slot has yet.
		const partner = users.find(({ lockDir }) => lockDir && result.every((other) => other['lock_dir'] !== lockDir));
		if (partner !== undefined) result[position] = { ...slot, lock_dir: slot?.['lock_dir'] ?? partner.lockDir };
		notes.push(...new Set(users.map((user) => sharingNote(card, user, result[position]?.['lock_dir']))));
	}
	return result;
}

function sharingNote({ index }: Card, { program, lockDir, obstacle }: Sealer, slotLock: unknown): string {
	if (lockDir !== undefined && lockDir === slotLock)
		return `GPU ${index} takes turns with ${program} through the lock in ${lockDir}. PreCommit2 ignores that lock (${MANUAL}).`;
	const conflict =
		slotLock === undefined
			? `Its lock in ${lockDir} can serve only one slot. ${SEPARATE_ADVICE}`
			: `The slot has another lock. Start it with the slot's lock_dir as its TMPDIR`;
	return `${program} can use GPU ${index} at the same time as this node, so either may run out of GPU memory. ${obstacle ?? conflict} (${MANUAL}).`;
}

/** Those that use the card now come first. */
function usersOf(card: Card, sealers: readonly Sealer[]): Sealer[] {
	const active = card.users.flatMap((user) => sealers.filter(({ pid }) => pid === user.pid));
	return [...active, ...sealers.filter(({ env }) => isVisible(card, env) && (env['BELLMAN_NO_GPU'] ?? '0') === '0')];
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
	return { lockDir };
}

/** In a container, or with systemd's PrivateTmp, the same path names another folder. */
async function isSameFolderFor(path: string, processFolder: string): Promise<boolean> {
	await access(path, constants.W_OK);
	const [ours, theirs] = await Promise.all([stat(path), stat(join(processFolder, 'root', path))]);
	return ours.dev === theirs.dev && ours.ino === theirs.ino;
}
