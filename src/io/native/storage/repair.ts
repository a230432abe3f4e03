/**
 * Runs the worker's commands for damaged sectors (docs/lost-sectors.md): `repair` rebuilds a sector's cache from its
 * replica, `replicas` lists the replicas, and `p-aux` reads the `p_aux` files. Each prints JSON lines, of which the last
 * has `done`. The worker limits the time of each file operation.
 */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { z } from 'zod';
import { parseJson } from '../../../codec/json-read.ts';
import { Bitfield } from '../../../domain/bitfield.ts';
import { PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import { keepingNohup } from '../nohup.ts';

const Fault = z.object({ code: z.string(), reason: z.string(), path: z.string().nullable() });
const Copy = z.union([
	z.object({ replica: z.string(), error: Fault }),
	z.object({
		replica: z.string(),
		cache: z.string(),
		written: z.array(z.string()),
		kept: z.string().nullable(),
		rowsToDiscard: z.int(),
	}),
]);
const Line = z
	.object({
		progress: z.object({ done: z.number(), total: z.number() }),
		unsearched: Fault,
		copy: Copy,
		sectors: z.array(z.int()),
		sector: z.int(),
		pAux: z.hex().length(128).nullable(),
		done: z.object({ error: Fault.nullable() }),
		error: z.object({ reason: z.string() }),
	})
	.partial();

export type RepairFault = z.infer<typeof Fault>;
export type RepairedCopy = z.infer<typeof Copy>;
type Line = z.infer<typeof Line>;

/** Where a command looks for a miner's files. */
export interface StorageSearch {
	/** The worker's command line. */
	readonly worker: readonly string[];
	readonly storage: readonly string[];
	readonly minerId: number;
	/** The time limit of one file operation. */
	readonly timeoutMs: number;
}

export interface RepairJob extends StorageSearch {
	readonly sector: number;
	readonly proofType: number;
	readonly commR: string;
	readonly pAux?: string | undefined;
	readonly out?: string | undefined;
	readonly rowsToDiscard?: number | undefined;
	/** Replace healthy tree files of another layout. */
	readonly force?: boolean | undefined;
	readonly threads?: number | undefined;
}

export interface RepairOutcome {
	readonly copies: readonly RepairedCopy[];
	/** Storage paths that hung or failed. */
	readonly unsearched: readonly RepairFault[];
	/** Set if the worker found nothing to work from. */
	readonly fault: RepairFault | null;
}

/** `progress` gets the bytes of the current replica. Rejects with `repair-worker`. */
export async function repairSector(
	job: RepairJob,
	progress: (done: number, total: number) => void,
): Promise<RepairOutcome> {
	const options = {
		sector: job.sector,
		'proof-type': job.proofType,
		'comm-r': job.commR,
		'p-aux': job.pAux,
		out: job.out,
		'rows-to-discard': job.rowsToDiscard,
		force: job.force === true || undefined,
		threads: job.threads,
	};
	const copies: RepairedCopy[] = [];
	const unsearched: RepairFault[] = [];
	const fault = await run('repair', job, options, undefined, (line) => {
		if (line.progress) progress(line.progress.done, line.progress.total);
		if (line.copy) copies.push(line.copy);
		if (line.unsearched) unsearched.push(line.unsearched);
	});
	return { copies, unsearched, fault };
}

/** The sectors that have a replica, whether or not they have a cache. Rejects with `repair-worker` or the signal's reason. */
export async function listReplicas(search: StorageSearch, signal?: AbortSignal): Promise<Bitfield | RepairFault> {
	let replicas = Bitfield.empty;
	const fault = await run('replicas', search, {}, signal, ({ sectors = [] }) => {
		replicas = replicas.union(Bitfield.of(sectors));
	});
	return fault ?? replicas;
}

export interface PAuxFiles {
	/** Omits the sectors whose file is unusable, and those that were not reached. */
	readonly files: ReadonlyMap<number, Uint8Array>;
	/** The storage path that ended the reads. */
	readonly hung?: string | undefined;
}

/** The signal ends the reads early. Rejects with `repair-worker`. */
export async function readPAuxFiles(
	search: StorageSearch,
	sectors: readonly number[],
	signal?: AbortSignal,
): Promise<PAuxFiles> {
	const files = new Map<number, Uint8Array>();
	const fault = await run('p-aux', search, { sectors: sectors.join() }, signal, ({ sector, pAux }) => {
		if (sector !== undefined && pAux) files.set(sector, Buffer.from(pAux, 'hex'));
	}).catch((error: unknown) => {
		if (!signal?.aborted) throw error;
	});
	return { files, hung: fault?.path ?? undefined };
}

/** Returns at the worker's last line. A process with a thread on a hung mount may never finish its exit. */
async function run(
	command: string,
	{ worker: [program = '', ...prefix], storage, minerId, timeoutMs }: StorageSearch,
	options: Readonly<Record<string, string | number | true | undefined>>,
	signal: AbortSignal | undefined,
	onLine: (line: Line) => void,
): Promise<RepairFault | null> {
	signal?.throwIfAborted();
	const all: typeof options = { miner: minerId, 'timeout-ms': timeoutMs, ...options };
	const args = storage.flatMap((path) => ['--storage', path]);
	for (const [name, value] of Object.entries(all)) {
		if (value === true) args.push(`--${name}`);
		else if (value !== undefined) args.push(`--${name}`, String(value));
	}
	const child = spawn(...keepingNohup(program, [...prefix, command, ...args]), { stdio: ['ignore', 'pipe', 'pipe'] });
	let reason = '';
	child.on('error', ({ message }) => {
		reason = message;
	});
	child.stderr.on('data', (text: Buffer) => {
		reason ||= text.toString().split('\n')[0]?.slice(0, limits.errorChars) ?? '';
	});
	try {
		for await (const text of createInterface({ input: child.stdout, ...(signal && { signal }) })) {
			const line = Line.safeParse(parseJson(text)).data ?? {};
			if (line.done) return line.done.error;
			reason = line.error?.reason ?? reason;
			onLine(line);
		}
	} finally {
		child.kill('SIGKILL');
		child.stdout.destroy();
		child.stderr.destroy();
		child.unref();
	}
	signal?.throwIfAborted();
	throw new PosterError('repair-worker', `${program} ${command} ended without a result${reason && `: ${reason}`}`, {
		advice: 'If it was killed, run the command again. Otherwise, use a poster-native of this release.',
	});
}
