/** One `curio run` process: its repo, its disks and its socket. Files are Curio's, at commit e0294b0f. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { commROfSealedCid } from '../../../../../src/codec/chain/cid.ts';
import type { VanillaRequest } from '../../../../../src/codec/mesh/vanilla.ts';
import { NativeVanillaSource } from '../../../../../src/io/native/storage/vanilla-source.ts';
import { nativeChild } from '../../../native-fixtures.ts';
import { systemClock } from '../../../system-clock.ts';
import { CurioApi, type Reply, WINDOW_POST_TASKS } from '../api.ts';
import type { CurioDatabase } from '../database.ts';

const POST_TASKS = ['SendMessage', ...WINDOW_POST_TASKS, 'AlertManager'];
/** Above the kernel's highest process id, so that it never names a real process. */
const PID = '4200000';

export interface MachineOptions {
	/** The storage paths that are attached to this machine. Default: none. */
	readonly storage?: readonly string[];
	/** Default: those of a machine with `EnableWindowPost`. */
	readonly tasks?: readonly string[];
}

interface Placement {
	readonly port: number;
	readonly folder: string;
	readonly database: CurioDatabase;
	readonly miners: readonly number[];
}

export class CurioMachine extends CurioApi {
	/** Its `CURIO_REPO_PATH`. Unlike a Lotus repo, it has no `api` or `token` file. */
	readonly repo: string;
	/** A stand-in for this machine's /proc, which lists Curio while it runs. */
	readonly proc: string;
	readonly storage: readonly string[];
	tasks: readonly string[];
	/** A test kills it only between two calls of `prove`, so no task sees it end. */
	readonly ended = new AbortController().signal;
	readonly #place: Placement;
	readonly #server = createServer((request, response) => {
		this.#respond(request, response).catch(() => response.destroy());
	});
	#reader: Promise<NativeVanillaSource> | undefined;

	constructor(place: Placement, { storage = [], tasks = POST_TASKS }: MachineOptions) {
		super(`127.0.0.1:${place.port}`, place.database, place.miners);
		this.#place = place;
		this.repo = join(place.folder, '.curio');
		this.proc = join(place.folder, 'proc');
		this.storage = storage;
		this.tasks = tasks;
	}

	get isUp(): boolean {
		return this.#server.listening;
	}

	protected reportedStores(): string[] {
		return Object.keys(this.pathsById);
	}

	/** Also restarts a killed machine, on the same port. */
	async start(): Promise<void> {
		await this.#openRepo();
		await this.#listProcess();
		this.database.machines.set(this.hostPort, this.layers);
		this.startedAt = new Date();
		await once(this.#server.listen(this.#place.port, '127.0.0.1'), 'listening');
	}

	async kill(): Promise<void> {
		this.#server.close().closeAllConnections();
		const reader = this.#reader;
		this.#reader = undefined;
		await (await reader)?.close();
		await rm(join(this.proc, PID), { recursive: true, force: true });
	}

	/**
	 * `Local.GenerateSingleVanillaProof` in lib/paths, for a request with one sector. It reads only this machine's paths,
	 * and looks the sector up in the database first. So no sector can be read while the database is stopped.
	 */
	async readSector(request: VanillaRequest): Promise<Uint8Array> {
		const [{ number, updated }] = request.sectors;
		const types = updated ? ['update', 'update-cache'] : ['sealed', 'cache'];
		const has = (type: string) =>
			this.storage.some((path) => existsSync(join(path, type, `s-t0${request.miner}-${number}`)));
		if (!this.database.isRunning || !types.every(has)) throw new Error('fsstat: path not found');
		const flags = this.storage.flatMap((path) => ['--storage', path]);
		this.#reader ??= nativeChild('vanilla', ...flags).then((child) => new NativeVanillaSource(child, systemClock));
		const [result] = await Array.fromAsync((await this.#reader).generate(request, new AbortController().signal));
		if ('failure' in result) throw new Error(result.detail);
		return result.proof;
	}

	/** Curio writes storage.json when the first path is attached, so a machine without disks has none. */
	async #openRepo(): Promise<void> {
		await mkdir(join(this.repo, 'keystore'), { recursive: true });
		await writeFile(join(this.repo, 'config.toml'), '');
		if (this.storage.length === 0) return;
		const StoragePaths = this.storage.map((Path) => ({ Path }));
		await writeFile(join(this.repo, 'storage.json'), JSON.stringify({ StoragePaths }));
		for (const path of this.storage) {
			const file = join(path, 'sectorstore.json');
			const fresh = { ID: randomUUID(), Weight: 10, CanSeal: false, CanStore: true };
			if (!existsSync(file)) await writeFile(file, JSON.stringify(fresh));
			const { ID } = JSON.parse(await readFile(file, 'utf8'));
			this.pathsById[ID] = path;
			await this.database.declare(ID, path, `${this.url}/remote`);
		}
	}

	/** apt/curio.service passes no flag. The settings are variables, from /etc/curio.env. */
	async #listProcess(): Promise<void> {
		const folder = join(this.proc, PID);
		const variables = [`CURIO_LAYERS=${this.layers}`, `CURIO_REPO_PATH=${this.repo}`, `CURIO_LISTEN=${this.hostPort}`];
		await mkdir(folder, { recursive: true });
		await writeFile(join(folder, 'comm'), 'curio\n');
		await writeFile(join(folder, 'cmdline'), '/usr/local/bin/curio\0run\0');
		await writeFile(join(folder, 'environ'), `${variables.join('\0')}\0`);
	}

	async #respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
		const { url, method, headers } = request;
		const { status, body } = await this.answer({ url, method, headers, body: await buffer(request) });
		response.writeHead(status).end(body);
	}

	/** `generateSingleVanillaProof` in lib/paths/http_handler.go. */
	protected override async serveVanilla({ Miner, Sector, ProofType }): Promise<Reply> {
		try {
			const body = await this.readSector({
				miner: Miner,
				proofType: ProofType,
				// The caller names the challenged leaves, so the randomness is not used.
				randomness: '0'.repeat(64),
				challenges: Sector.Challenge,
				sectors: [
					{ number: Sector.SectorNumber, commR: commROfSealedCid(Sector.SealedCID['/']), updated: Sector.Update },
				],
			});
			return { status: 200, body };
		} catch (error) {
			return { status: 500, body: `${error.message}\n` };
		}
	}
}
