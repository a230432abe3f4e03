/** The HTTP API of one `curio run` process, after cmd/curio/rpc/rpc.go at commit e0294b0f. A subclass listens for it. */
import { createHmac } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { dispatch } from '../../fakes/json-server.ts';
import type { CurioDatabase, SectorId } from './database.ts';

/** The tasks that `EnableWindowPost` starts (cmd/curio/tasks/tasks.go:193). */
export const WINDOW_POST_TASKS = ['WdPost', 'WdPostSubmit', 'WdPostRecover'];

type Request = Pick<IncomingMessage, 'url' | 'method' | 'headers'> & { readonly body: Buffer };

export interface Reply {
	readonly status: number;
	readonly json?: unknown;
	readonly body?: string | Uint8Array;
}

export abstract class CurioApi {
	readonly hostPort: string;
	readonly url: string;
	/** The RPC method or the route of each request, with the permissions of its token, if it had one. */
	readonly requests: { readonly name: string; readonly allow: readonly string[] | undefined }[] = [];
	/** A cordoned machine takes no new task (harmony/harmonytask/harmonytask.go:455). */
	isCordoned = false;
	version = [1, 28, 4];
	/** `[[Addresses]]` in its layers. */
	miners: readonly number[];
	abstract readonly tasks: readonly string[];
	abstract readonly isUp: boolean;
	/** By its own clock (cmd/curio/tasks/tasks.go:746). */
	protected startedAt: Date;
	protected readonly database: CurioDatabase;
	protected readonly pathsById: Record<string, string> = {};

	constructor(hostPort: string, database: CurioDatabase, miners: readonly number[]) {
		this.hostPort = hostPort;
		this.url = `http://${hostPort}`;
		this.database = database;
		this.miners = miners;
	}

	/** The ids of the stores in its metrics. */
	protected abstract reportedStores(): readonly string[];
	protected serveVanilla?(request: object): Promise<Reply>;

	protected get layers(): string {
		return this.tasks.includes('WdPost') ? 'base,post' : 'base';
	}

	proves(miner: number): boolean {
		return this.isUp && this.tasks.includes('WdPost') && !this.isCordoned && this.miners.includes(miner);
	}

	async answer(request: Request): Promise<Reply> {
		const { status, json, body = JSON.stringify(json) } = await this.#route(request);
		return { status, body };
	}

	/** go-jsonrpc's `auth.Handler` refuses a bad token, but passes on a request that has none. */
	async #route(request: Request): Promise<Reply> {
		const { authorization } = request.headers;
		const allow = authorization === undefined ? undefined : this.#verify(authorization);
		if (authorization !== undefined && allow === undefined) return { status: 401, body: '' };
		if (request.url === '/rpc/v0') return this.#call(JSON.parse(request.body.toString()), allow);
		this.requests.push({ name: request.url, allow });
		if (request.url === '/debug/service-discovery') return this.#listMachines();
		if (request.method === 'GET' && request.url === '/debug/metrics') return this.#metrics();
		if (request.url.startsWith('/remote') && !allow?.includes('admin')) {
			return { status: 401, json: { Error: 'unauthorized: missing admin permission' } };
		}
		if (request.url === '/remote/vanilla/single') return this.serveVanilla(JSON.parse(request.body.toString()));
		return { status: 404, body: '404 page not found\n' };
	}

	#metrics(): Reply {
		// harmony/harmonytask/metrics.go:123
		const uptime = `curio_harmonytask_uptime{version="${this.version.join('.')}+mainnet+git_656c7cf"} 10\n`;
		return { status: 200, body: uptime + this.reportedStores().map(storeMetric).join('') };
	}

	/** Returns the token's permissions, or undefined if the cluster's secret did not sign it. */
	#verify(authorization: string): readonly string[] | undefined {
		const [, header, payload, signature] = /^Bearer ([\w-]+)\.([\w-]+)\.([\w-]+)$/.exec(authorization) ?? [];
		const expected = createHmac('sha256', this.database.secret).update(`${header}.${payload}`).digest('base64url');
		if (signature !== expected) return undefined;
		return JSON.parse(Buffer.from(payload, 'base64url').toString()).Allow ?? [];
	}

	/**
	 * Of these methods, only `Info` needs read permission (api/api_curio.go). A token must list the very permission, so
	 * admin does not include read. A request without a token may read (`DefaultPerms` in Lotus's api/permissioned.go).
	 */
	async #call(call: { id: unknown; method: string; params: unknown[] }, allow?: readonly string[]): Promise<Reply> {
		const { database } = this;
		const methods = {
			Info: () => this.#info(),
			Version: () => this.version,
			StorageList: () => database.storageList(),
			StorageInfo: (id: string) => database.storageInfo(id),
			StorageFindSector: (sector: SectorId, types: number, _size, _allowFetch) => database.findSector(sector, types),
			StorageLocal: () => {
				for (const id of Object.keys(this.pathsById)) database.storageInfo(id);
				return this.pathsById;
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
		const { database, miners } = this;
		const id = [...database.machines.keys()].indexOf(this.hostPort) + 1;
		database.connect();
		return {
			HostPort: this.hostPort,
			Unschedulable: this.isCordoned,
			StartupTime: { Time: this.startedAt.toISOString(), Valid: true },
			Tasks: nullable(this.tasks.join()),
			Miners: nullable(miners.map((miner) => `t0${miner}`).join()),
			ID: id,
			CPU: 8,
			RAM: 22_390_124_544,
			GPU: 0,
			LastContact: this.startedAt.toISOString(),
			Name: nullable(`curio-${id}`),
			Layers: nullable(this.layers),
		};
	}

	/** `prometheusServiceDiscovery` needs no token. Without the database it answers with an empty list. */
	#listMachines(): Reply {
		const { isRunning, machines } = this.database;
		const services = [...machines].map(([host, layers]) => ({ targets: [host], labels: { layers } }));
		return { status: 200, json: isRunning ? services : [] };
	}
}

/** Go's `sql.NullString`. */
const nullable = (text: string): object => ({ String: text, Valid: true });

/** The line of /debug/metrics for one store (lib/paths/db_index.go:365). */
function storeMetric(id: string): string {
	return `curio_stor_capacity_bytes{can_seal="false",can_store="true",id="${id}"} 1.8e+13\n`;
}
