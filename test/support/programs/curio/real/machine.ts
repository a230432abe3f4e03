/** One `curio run` process: its repo, and its HTTP server after cmd/curio/rpc/rpc.go at commit e0294b0f. */
import { createHmac, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { commROfSealedCid } from '../../../../../src/codec/chain/cid.ts';
import type { VanillaRequest } from '../../../../../src/codec/mesh/vanilla.ts';
import { NativeVanillaSource } from '../../../../../src/io/native/storage/vanilla-source.ts';
import { dispatch } from '../../../fakes/json-server.ts';
import { nativeChild } from '../../../native-fixtures.ts';
import { systemClock } from '../../../system-clock.ts';
import { nullable, storeMetric, WINDOW_POST_TASKS, workInfo } from '../api.ts';
import type { CurioDatabase, SectorId } from '../database.ts';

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
	readonly id: number;
	readonly port: number;
	readonly folder: string;
	readonly database: CurioDatabase;
	readonly secret: Buffer;
	readonly miners: readonly number[];
}

interface Reply {
	readonly status: number;
	readonly json?: unknown;
	readonly body?: string | Uint8Array;
}

export class CurioMachine {
	readonly hostPort: string;
	readonly url: string;
	/** Its `CURIO_REPO_PATH`. Unlike a Lotus repo, it has no `api` or `token` file. */
	readonly repo: string;
	/** A stand-in for this machine's /proc, which lists Curio while it runs. */
	readonly proc: string;
	readonly storage: readonly string[];
	/** The RPC method or the route of each request, with the permissions of its token, if it had one. */
	readonly requests: { readonly name: string; readonly allow: readonly string[] | undefined }[] = [];
	tasks: readonly string[];
	isCordoned = false;
	readonly #place: Placement;
	readonly #pathsById: Record<string, string> = {};
	readonly #server = createServer((request, response) => {
		this.#respond(request, response).catch(() => response.destroy());
	});
	#startedAt = new Date();
	#reader: Promise<NativeVanillaSource> | undefined;

	constructor(place: Placement, { storage = [], tasks = POST_TASKS }: MachineOptions) {
		this.#place = place;
		this.hostPort = `127.0.0.1:${place.port}`;
		this.url = `http://${this.hostPort}`;
		this.repo = join(place.folder, '.curio');
		this.proc = join(place.folder, 'proc');
		this.storage = storage;
		this.tasks = tasks;
	}

	get isRunning(): boolean {
		return this.#server.listening;
	}

	get #layers(): string {
		return this.tasks.includes('WdPost') ? 'base,post' : 'base';
	}

	/** Also restarts a killed machine, on the same port. */
	async start(): Promise<void> {
		await this.#openRepo();
		await this.#listProcess();
		this.#place.database.machines.set(this.hostPort, this.#layers);
		this.#startedAt = new Date();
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
		if (!this.#place.database.isRunning || !types.every(has)) throw new Error('fsstat: path not found');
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
			this.#pathsById[ID] = path;
			await this.#place.database.declare(ID, path, `${this.url}/remote`);
		}
	}

	/** apt/curio.service passes no flag. The settings are variables, from /etc/curio.env. */
	async #listProcess(): Promise<void> {
		const folder = join(this.proc, PID);
		const variables = [`CURIO_LAYERS=${this.#layers}`, `CURIO_REPO_PATH=${this.repo}`, `CURIO_LISTEN=${this.hostPort}`];
		await mkdir(folder, { recursive: true });
		await writeFile(join(folder, 'comm'), 'curio\n');
		await writeFile(join(folder, 'cmdline'), '/usr/local/bin/curio\0run\0');
		await writeFile(join(folder, 'environ'), `${variables.join('\0')}\0`);
	}

	async #respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
		const reply = await this.#route(request);
		response.writeHead(reply.status).end(reply.body ?? JSON.stringify(reply.json));
	}

	/** go-jsonrpc's `auth.Handler` refuses a bad token, but passes on a request that has none. */
	async #route(request: IncomingMessage): Promise<Reply> {
		const { authorization } = request.headers;
		const allow = authorization === undefined ? undefined : this.#verify(authorization);
		if (authorization !== undefined && allow === undefined) return { status: 401, body: '' };
		if (request.url === '/rpc/v0') return this.#call(await json(request), allow);
		this.requests.push({ name: request.url, allow });
		if (request.url === '/debug/service-discovery') return this.#listMachines();
		if (request.method === 'GET' && request.url === '/debug/metrics') return this.#metrics();
		if (request.url.startsWith('/remote') && !allow?.includes('admin')) {
			return { status: 401, json: { Error: 'unauthorized: missing admin permission' } };
		}
		if (request.url === '/remote/vanilla/single') return this.#serveVanilla(await json(request));
		return { status: 404, body: '404 page not found\n' };
	}

	#metrics(): Reply {
		return { status: 200, body: Object.keys(this.#pathsById).map(storeMetric).join('') };
	}

	/** Returns the token's permissions, or undefined if the cluster's secret did not sign it. */
	#verify(authorization: string): readonly string[] | undefined {
		const [, header, payload, signature] = /^Bearer ([\w-]+)\.([\w-]+)\.([\w-]+)$/.exec(authorization) ?? [];
		const expected = createHmac('sha256', this.#place.secret).update(`${header}.${payload}`).digest('base64url');
		if (signature !== expected) return undefined;
		return JSON.parse(Buffer.from(payload, 'base64url').toString()).Allow ?? [];
	}

	/**
	 * Of these methods, only `Info` needs read permission (api/api_curio.go). A token must list the very permission, so
	 * admin does not include read. A request without a token may read (`DefaultPerms` in Lotus's api/permissioned.go).
	 */
	async #call(call: { id: unknown; method: string; params: unknown[] }, allow?: readonly string[]): Promise<Reply> {
		const { database } = this.#place;
		const methods = {
			Info: () => this.#info(),
			Version: () => [1, 28, 4],
			StorageList: () => database.storageList(),
			StorageInfo: (id: string) => database.storageInfo(id),
			StorageFindSector: (sector: SectorId, types: number, _size, _allowFetch) => database.findSector(sector, types),
			StorageLocal: () => {
				for (const id of Object.keys(this.#pathsById)) database.storageInfo(id);
				return this.#pathsById;
			},
		};
		const name = call.method.replace('Filecoin.', '');
		this.requests.push({ name, allow });
		const needed = name === 'Info' ? 'read' : 'admin';
		if (name in methods && !(allow ?? ['read']).includes(needed)) {
			const error = { code: 1, message: `missing permission to invoke '${name}' (need '${needed}')` };
			return { status: 200, json: { id: call.id, jsonrpc: '2.0', error } };
		}
		return dispatch('Filecoin', methods, call);
	}

	/** The fields are those of a real Curio's answer. It reads them all from the database. */
	#info(): object {
		const { id, database, miners } = this.#place;
		database.connect();
		const { hostPort, isCordoned, tasks } = this;
		return {
			...workInfo({ hostPort, isCordoned, tasks, miners, startedAt: this.#startedAt }),
			ID: id,
			CPU: 8,
			RAM: 22_390_124_544,
			GPU: 0,
			LastContact: new Date().toISOString(),
			Name: nullable(`curio-${id}`),
			Layers: nullable(this.#layers),
		};
	}

	/** `prometheusServiceDiscovery` needs no token. Without the database it answers with an empty list. */
	#listMachines(): Reply {
		const { isRunning, machines } = this.#place.database;
		const services = [...machines].map(([host, layers]) => ({ targets: [host], labels: { layers } }));
		return { status: 200, json: isRunning ? services : [] };
	}

	/** `generateSingleVanillaProof` in lib/paths/http_handler.go. */
	async #serveVanilla({ Miner, Sector, ProofType }): Promise<Reply> {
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
