/** Reads NVIDIA cards with nvidia-smi. It creates no CUDA context, so it takes no GPU memory and disturbs no sealer. */
import { spawn } from 'node:child_process';
import { basename } from 'node:path';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';

/** Without persistence mode, nvidia-smi takes a few seconds per card. */
const ANSWER_MS = 30_000;
/** Several hundred rows. */
const OUTPUT_CHARS = 65_536;
const MIB = 2 ** 20;
const FORMAT = '--format=csv,noheader,nounits';
/** The name comes last, because it may contain commas. */
const FIELDS = [
	'index',
	'uuid',
	'memory.total',
	'memory.free',
	'compute_mode',
	'mig.mode.current',
	'compute_cap',
	'name',
];
const CARD_ROW = /^\d+, GPU-[^,]+, /;
/** An older driver refuses a whole query for one field, such as `compute_cap` in series 470. */
const UNKNOWN_FIELD = /Field "(.+)" is not a valid field/;
const USERS = '--query-compute-apps=gpu_uuid,pid,used_memory,process_name';
const USER_ROW = /^(GPU-[^,]+), (\d+), ([^,]+), (.+)$/;
/** Printed in place of the values of a card that has failed. */
const FAILED_VALUE = /\[(GPU is lost|GPU requires reset)\]/;

export interface CardUser {
	readonly pid: number;
	/** Without its folder. */
	readonly program: string;
	readonly usedBytes: number | undefined;
}

/** Values are undefined where nvidia-smi prints a placeholder such as `[N/A]`. */
export interface Card {
	readonly index: number;
	readonly uuid: string;
	readonly name: string;
	readonly totalBytes: number | undefined;
	readonly freeBytes: number | undefined;
	/** `Default`, `Exclusive_Process` or `Prohibited`. */
	readonly computeMode: string | undefined;
	/** The card is divided into instances. */
	readonly hasMig: boolean;
	/** The compute capability, such as 8.6. */
	readonly capability: number | undefined;
	/** Largest first. A container does not see the processes outside it. */
	readonly users: readonly CardUser[];
}

export interface CardReading {
	/** `absent`: nvidia-smi cannot be started. `hung`: it has not answered in time. */
	readonly state: 'answered' | 'absent' | 'hung';
	/** The cards that work. */
	readonly cards: readonly Card[];
	/** What nvidia-smi printed besides them, or that it hangs. */
	readonly error?: string;
}

/** Runs nvidia-smi, and kills it on abort. Resolves with its output once it has exited, or undefined if it cannot start. */
export type RunSmi = (args: readonly string[], signal: AbortSignal) => Promise<string | undefined>;

export class CardReader {
	readonly #clock: Clock;
	readonly #run: RunSmi;
	/** Kept until the process has exited, so that a hung driver collects no further ones. */
	readonly #pending = new Map<string | undefined, Promise<CardReading>>();
	/** Those that this driver knows. */
	#fields: readonly string[] = FIELDS;

	constructor(clock: Clock, run: RunSmi) {
		this.#clock = clock;
		this.#run = run;
	}

	/**
	 * Reads all cards, or the one with this index or UUID. With some drivers one lost card fails a query for all, while
	 * the others still answer by `id`. Never rejects.
	 */
	read(id?: string): Promise<CardReading> {
		const pending = this.#pending.get(id);
		if (pending !== undefined) return pending;
		const { promise, resolve } = Promise.withResolvers<CardReading>();
		this.#pending.set(id, promise);
		const timeout = new AbortController();
		const cancel = this.#clock.after(ANSWER_MS, () => {
			resolve({ state: 'hung', cards: [], error: `no answer within ${ANSWER_MS / 1000} s` });
			timeout.abort();
		});
		void this.#query(id === undefined ? [FORMAT] : [FORMAT, `--id=${id}`], timeout.signal).then((reading) => {
			cancel();
			this.#pending.delete(id);
			resolve(reading);
		});
		return promise;
	}

	async #query(args: readonly string[], signal: AbortSignal): Promise<CardReading> {
		const lines = async (query: string): Promise<string[] | undefined> =>
			(await this.#run([query, ...args], signal).catch(() => undefined))?.trim().split(/\s*\n\s*/);
		const fields = this.#fields;
		const listed = await lines(`--query-gpu=${fields.join()}`);
		if (listed === undefined) return { state: 'absent', cards: [] };
		const [, unknown = ''] = UNKNOWN_FIELD.exec(listed.join()) ?? [];
		if (fields.includes(unknown) && !signal.aborted) {
			this.#fields = fields.filter((field) => field !== unknown);
			return this.#query(args, signal);
		}
		const rows = listed.filter((line) => CARD_ROW.test(line) && !FAILED_VALUE.test(line));
		const users = rows.length > 0 && !signal.aborted ? await lines(USERS) : undefined;
		const error = listed.filter((line) => !rows.includes(line)).join('; ');
		return {
			state: 'answered',
			cards: rows.map((row) => parseCard(row, fields, users ?? [])),
			...(error !== '' && { error: error.slice(0, limits.errorChars) }),
		};
	}
}

/** The nvidia-smi in the PATH of `env`. */
export function nvidiaSmi(env: NodeJS.ProcessEnv): RunSmi {
	return (args, signal) =>
		new Promise((resolve) => {
			const child = spawn('nvidia-smi', args, { env, stdio: ['ignore', 'pipe', 'pipe'] });
			child.on('error', () => resolve(undefined));
			const pipes = [child.stdout, child.stderr];
			const outputs = ['', ''];
			for (const [index, pipe] of pipes.entries()) {
				pipe.setEncoding('utf8').on('data', (chunk: string) => {
					outputs[index] = (outputs[index] + chunk).slice(0, OUTPUT_CHARS);
				});
			}
			child.on('close', () => resolve(outputs.join('\n')));
			signal.addEventListener('abort', () => {
				child.kill('SIGKILL');
				// A process that is stuck in the driver must not keep this one alive.
				child.unref();
				for (const pipe of pipes) pipe.destroy();
			});
		});
}

function parseCard(row: string, fields: readonly string[], userRows: readonly string[]): Card {
	const values = row.split(', ');
	const field = (name: string): string | undefined => values[fields.indexOf(name)];
	const uuid = field('uuid') ?? '';
	const users = userRows.flatMap((line): CardUser[] => {
		const [, card, pid, used, program = ''] = USER_ROW.exec(line) ?? [];
		return card === uuid ? [{ pid: Number(pid), program: programOf(program), usedBytes: bytesOf(used) }] : [];
	});
	users.sort((a, b) => (b.usedBytes ?? 0) - (a.usedBytes ?? 0));
	return {
		index: Number(field('index')),
		uuid,
		name: values.slice(fields.length - 1).join(', '),
		totalBytes: bytesOf(field('memory.total')),
		freeBytes: bytesOf(field('memory.free')),
		computeMode: /^\w+$/.exec(field('compute_mode') ?? '')?.[0],
		hasMig: field('mig.mode.current') === 'Enabled',
		capability: Number(field('compute_cap')) || undefined,
		users,
	};
}

/** A process that rewrites its title is listed with its arguments, which may hold a secret. */
function programOf(name: string): string {
	return name.startsWith('[') ? 'an unknown program' : basename(name.replace(/\s.*/, ''));
}

function bytesOf(mib: string | undefined): number | undefined {
	return /^\d+$/.test(mib ?? '') ? Number(mib) * MIB : undefined;
}
