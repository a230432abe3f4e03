/**
 * One simulated lotus-miner. Without a worker it uses its own prover, which always works unless it is disabled. Files
 * are those of Lotus at commit b835fab70.
 */

import { mkdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { proofShape } from '../../../../src/domain/proofs/proof.ts';
import { leafChallenges } from '../../../../src/miner-protocols/storage/wire.ts';
import type { PostStatement } from '../../../../src/ports/verifier.ts';
import { fakeVanilla } from '../../../support/fakes/fake-proofs.ts';
import { tagProof } from '../../../support/fakes/tag-verifier.ts';
import { FIL } from '../../../support/programs/daemon.ts';
import { ADMIN_TOKEN, CALLBACK_TOKEN, fakeLotusMiner } from '../../../support/programs/lotus/api.ts';
import { submitPost } from '../../../support/programs/lotus/sender.ts';
import { declarationsOf, type Store, storeMethods } from '../../../support/programs/lotus/stores.ts';
import { LotusWindowPost } from '../../../support/programs/lotus/window-post.ts';
import { HEARTBEAT_MS, requestProof, workerClient } from '../../../support/programs/lotus/worker-calls.ts';
import type { Answer, Post } from '../../../support/programs/site.ts';
import { commROf, type Disk, SECTOR_BYTES } from '../fakes/disk.ts';
import { LotusWorker } from './lotus-worker.ts';
import { Caller, OWN_BLOCK_MS } from './program.ts';

const PORT = 2345;
/** The default of a lotus-worker (cli/worker/worker.go:123), which the adapter also has. */
const WORKER_PORT = 3456;

export class LotusMiner extends Caller {
	/** Each repo has its own JWT secret (`APISecret` in node/modules/core.go), so the signatures differ. */
	token = `${ADMIN_TOKEN}${this.miners[0].id}`;
	/** `MaxWindowPoStGasFee` and `MaximizeWindowPoStFeeCap` in node/config/def.go:199,203. */
	maxFee = 5n * FIL;
	maximizesCap = true;
	/** `DisableWindowPoSt`, which a take-over sets. Only a start reads it (node/builder_miner.go:99). */
	disablesWindowPost = this.enabledAtFirst.length === 0;
	/** They outlive its process. */
	readonly workers = this.#workersOfLayout();
	/** The paths of its workers, which its own prover does not read (storage/sealer/manager.go:103). */
	#workerStores: readonly string[] = this.workers.flatMap(({ stores }) => stores);
	/** What `writeRepo` last wrote. An unchanged file keeps its time. */
	#files: Record<string, string> = {};
	#windowPost: LotusWindowPost | undefined;
	server: Awaited<ReturnType<typeof fakeLotusMiner>>;
	/** The proofs that it waits for. */
	readonly #open = new Set<PostStatement>();

	/** Several can share a machine. */
	get #port(): number {
		const neighbours = this.world.callers.filter(({ host }) => host === this.host);
		return PORT + Math.max(0, neighbours.indexOf(this));
	}

	override get parts(): readonly LotusWorker[] {
		return this.workers;
	}

	/** The processes on one host take the ports in turn: the adapter, and then the workers of each miner. */
	#workersOfLayout(): LotusWorker[] {
		const { softwareMachines = [], miners } = this.world.layout;
		const turn = miners.indexOf(this.miners[0]);
		return softwareMachines.map((one) => {
			const neighbours = softwareMachines.filter(({ name }) => name === one.name);
			const first = WORKER_PORT + Number(this.adapter?.name === one.name);
			return new LotusWorker(this, one, first + turn * neighbours.length + neighbours.indexOf(one));
		});
	}

	get apiInfo(): string {
		return `${this.token}:/dns/${this.host}/tcp/${this.#port}/http`;
	}

	get repo(): string {
		return join(this.world.folder, 'repos', `lotus-miner-${this.miners[0].id}.invalid`);
	}

	/** An adapter's node with disks takes its paths from the repo, as after `init --attach`. */
	adapterConfig(all: readonly LotusMiner[]): object {
		const worker = { lotus_worker: { api_info: all.map(({ apiInfo }) => apiInfo), listen: '0.0.0.0:3456' } };
		if (this.adapter.disks.length === 0) return worker;
		for (const miner of all) miner.writeRepo();
		const repos = all.map(({ repo }) => repo);
		return {
			lotus_worker: { ...worker.lotus_worker, repos },
			storage: { lotus_storage: repos.map((repo) => join(repo, 'storage.json')) },
		};
	}

	protected recordKeys(): object {
		this.writeRepo();
		return { program: 'lotus', api: [`http://${this.host}:${this.#port}`], repo: this.repo };
	}

	writeRepo(): void {
		const paths = (this.adapter?.disks ?? [])
			.filter(({ path }) => !this.unlisted.has(path) && this.#workerOf(path) === undefined)
			.map(({ path }) => ({ Path: path }));
		const fees = this.maximizesCap ? '' : '[Fees]\n  MaximizeWindowPoStFeeCap = false\n';
		const subsystems = this.disablesWindowPost ? '[Subsystems]\n  DisableWindowPoSt = true\n' : '';
		const files = {
			token: this.token,
			'config.toml': `[Proving]\n  DisableBuiltinWindowPoSt = ${this.world.layout.hasNoBuiltin === true}\n${fees}${subsystems}`,
			'storage.json': JSON.stringify({ StoragePaths: paths }),
		};
		mkdirSync(this.repo, { recursive: true });
		for (const [name, text] of Object.entries(files))
			if (text !== this.#files[name]) writeFileSync(join(this.repo, name), text);
		this.#files = files;
	}

	/** `storage redeclare`, which by default also drops the entries without files (storage/paths/local.go:306-355). */
	redeclare(stores: readonly Disk[] = this.stores): void {
		for (const disk of stores) this.index.scan(this.miners[0].id, disk);
	}

	/** Gives these paths to lotus-workers, and keeps the others. */
	moveToWorkers(paths: readonly string[], info = { CanSeal: false, CanStore: true }): void {
		this.#workerStores = paths;
		const local = this.stores.flatMap(({ path }) => (paths.includes(path) ? [] : [[path, path]]));
		Object.assign(this.server.methods, { StorageLocal: () => Object.fromEntries(local), StorageInfo: (_id) => info });
	}

	/** It asks only the stores that its index names (storage/paths/local.go:600, remote.go:838). */
	protected looksIn({ path }: Disk, miner: number, sector: number): boolean {
		const worker = this.#workerOf(path);
		if (worker !== undefined && !(worker.isInIndex && worker.isServing)) return false;
		return this.index.sectors(miner, path).includes(sector);
	}

	#workerOf(path: string): LotusWorker | undefined {
		return this.workers.find(({ stores }) => stores.includes(path));
	}

	override get hasFullNode(): boolean {
		return !this.daemon.host.clock.ended.aborted;
	}

	protected onHead(): void {
		this.#windowPost?.onHead(this.miners[0].id);
	}

	async send(post: Post): Promise<void> {
		await submitPost(this.daemon, post.miner, await this.messageOf(post), this, this.server.addresses);
	}

	protected async open(): Promise<void> {
		this.#windowPost = this.disablesWindowPost ? undefined : new LotusWindowPost(this);
		const [{ id }] = this.miners;
		// The repo's files have real times, so its clock stands at that of its config.
		if (this.#files.token === undefined) this.writeRepo();
		const startTime = new Date(Math.ceil(statSync(join(this.repo, 'config.toml')).ctimeMs));
		const call = (url: string, method: string) => this.#call(url, method, [], HEARTBEAT_MS / 2);
		const server = await fakeLotusMiner({ serve: this.serveAt(this.#port), call });
		this.server = Object.assign(server, { token: this.token, vanilla: (body) => this.#vanilla(body) });
		Object.assign(server.methods, {
			StartTime: () => startTime.toISOString(),
			ActorAddress: () => `f0${id}`,
			ActorSectorSize: (_address) => {
				if (!this.hasFullNode) throw new Error('RPCConnectionError');
				return SECTOR_BYTES;
			},
			StorageLocal: () => ({}),
			StorageList: () => this.#index(id),
			StorageFindSector: (_id, _files, _size, _fetch) => [{ BaseURLs: server.machines }],
		});
		this.clock.every(HEARTBEAT_MS, () => server.heartbeat());
		if (this.workers.length === 0) return;
		const url = `http://${this.host}:${this.#port}`;
		Object.assign(
			server.methods,
			storeMethods(id, url, () => this.#attachedStores(id)),
		);
		if (this.world.time.now === 0) for (const worker of this.workers) worker.start();
		// ChainNotify begins with the current head (wdpost_sched.go:187), so it does not wait for its workers to return.
		else this.readHead();
	}

	protected async prove(wanted: PostStatement): Promise<Answer> {
		const { kind } = proofShape(wanted.proofType);
		if (this.server.worker(kind) === undefined) {
			if (kind === 'window' && this.world.layout.hasNoBuiltin) throw new Error("can't find WindowPoSt post worker");
			const local = this.stores.filter(({ path }) => !this.#workerStores.includes(path));
			const isLocal = (sector: number): boolean => local.some((disk) => this.looksIn(disk, wanted.miner, sector));
			const skipped = wanted.sectors.flatMap(({ number }) =>
				this.canRead(wanted.miner, number) && isLocal(number) ? [] : number,
			);
			this.provedAlone.add(wanted.miner);
			// It looks for the files before it proves (storage/sealer/ffiwrapper/verifier_cgo.go:49).
			if (skipped.length > 0) return { proof: null, skipped };
			await this.clock.sleep(kind === 'window' ? this.drawProofMs(this.clock) : OWN_BLOCK_MS);
			return { proof: tagProof(wanted), skipped };
		}
		this.#open.add(wanted);
		const ask = (url: string): Promise<Answer> => {
			const own = this.workers.find((worker) => url === `${worker.url}/rpc/v0`);
			return own?.prove(wanted) ?? requestProof((method, params) => this.#call(url, method, params), wanted);
		};
		return this.server.scheduler.schedule(kind, ask).finally(() => this.#open.delete(wanted));
	}

	/** It learns of a path's sectors when it attaches the path. So the index keeps those whose files vanish later. */
	#index(miner: number): object {
		return Object.fromEntries(
			this.#attachedStores(miner).map(({ id, sectors }) => [id, declarationsOf(miner, sectors)]),
		);
	}

	#attachedStores(miner: number): Store[] {
		const disks = this.stores.map(({ path }) => ({
			id: path,
			sectors: this.index.sectors(miner, path),
			worker: this.#workerOf(path),
		}));
		const repos = this.workers
			.filter(({ repoStore }) => repoStore !== undefined)
			.map((worker) => ({ id: worker.repoStore, sectors: [], worker, isForSealing: true }));
		return [...disks, ...repos].filter(({ worker }) => worker?.isInIndex ?? true);
	}

	/** `generateSingleVanillaProof` in storage/paths/http_handler.go. A fake proof needs the randomness behind the leaves. */
	#vanilla({ Miner: miner, Sector: { SectorNumber: number, Challenge: leaves } }) {
		const reads = [...this.world.machines.flatMap(({ proxyReads }) => proxyReads), ...this.#open];
		const wanted = reads.findLast((one) => one.miner === miner && leafChallenges(one, number)[0] === leaves[0]);
		if (wanted === undefined || !this.canRead(miner, number)) return { status: 500, text: 'fsstat: path not found' };
		const proof = fakeVanilla(wanted, { number, commR: commROf(miner, number) });
		return { status: 200, base64: Buffer.from(proof).toString('base64') };
	}

	readonly #call = workerClient(CALLBACK_TOKEN, async (url, request, timeoutMs?: number) => {
		const { body } = await this.world.web.send(this, new URL(url), { ...request, timeoutMs });
		return Buffer.from(body as Uint8Array).toString();
	});
}
