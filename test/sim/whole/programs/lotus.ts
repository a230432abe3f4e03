/**
 * One lotus-miner. Without a worker it uses its own prover, which always works unless it is disabled.
 * The wdpost files are those of storage/wdpost at commit b835fab70.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { leafChallenges } from '../../../../src/compat/storage/wire.ts';
import { proofShape } from '../../../../src/domain/proof.ts';
import type { PostStatement } from '../../../../src/ports/verifier.ts';
import { fakeVanilla } from '../../../support/fakes/fake-proofs.ts';
import { tagProof } from '../../../support/fakes/tag-verifier.ts';
import { FIL } from '../../../support/programs/daemon.ts';
import { ADMIN_TOKEN, CALLBACK_TOKEN, fakeLotusMiner } from '../../../support/programs/lotus/api.ts';
import { submitPost } from '../../../support/programs/lotus/sender.ts';
import { declarationsOf, type Store, storeMethods } from '../../../support/programs/lotus/stores.ts';
import { CHALLENGE_CONFIDENCE, HEARTBEAT_MS, requestProof } from '../../../support/programs/lotus/worker-calls.ts';
import { commROf, type Disk, SECTOR_BYTES } from '../fakes/disk.ts';
import { LotusWorker } from './lotus-worker.ts';
import { type Answer, Caller, OWN_BLOCK_MS, type Partition, type Post, type Window } from './program.ts';

const PORT = 2345;
/** The default of a lotus-worker (cli/worker/worker.go:123), which the adapter also has. */
const WORKER_PORT = 3456;
/** wdpost_changehandler.go:16 */
const SUBMIT_CONFIDENCE = 4;
/** wdpost_run.go:463 */
const VERIFY_AGAIN_MS = 5_000;

/** The work on one deadline. It has posts once every partition is proven. */
interface Cycle {
	posts?: readonly Post[];
	isSubmitted?: boolean;
}

export class LotusMiner extends Caller {
	/** Each repo has its own JWT secret (`APISecret` in node/modules/core.go), so the signatures differ. */
	token = `${ADMIN_TOKEN}${this.miners[0].id}`;
	/** `MaxWindowPoStGasFee` and `MaximizeWindowPoStFeeCap` in node/config/def.go:199,203. */
	maxFee = 5n * FIL;
	maximizesCap = true;
	/** `DisableWindowPoSt`, which a take-over sets. Only a start reads it (node/builder_miner.go:99). */
	disablesWindowPost = this.attached.length === 0;
	/** They outlive its process. */
	readonly workers = this.#workersOfLayout();
	/** The paths of its workers, which its own prover does not read (storage/sealer/manager.go:103). */
	#workerStores: readonly string[] = this.workers.flatMap(({ stores }) => stores);
	#hasScheduler = false;
	/** By opening. They are only in memory. */
	readonly #cycles = new Map<number, Cycle>();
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
		for (const [name, text] of Object.entries(files)) writeFileSync(join(this.repo, name), text);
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

	/** It proves one deadline at a time, and does not look at what has landed (wdpost_changehandler.go:212-244). */
	protected onHead(height: number): void {
		if (!this.#hasScheduler) return;
		const windows = this.windowsOf(this.miners[0].id);
		const next = windows.find(({ info }) => this.#cycles.get(info.open)?.posts === undefined);
		if (next && !this.#cycles.has(next.info.open) && height >= next.info.challenge + CHALLENGE_CONFIDENCE)
			void this.#generate(next);
		for (const window of windows) void this.#submitIfReady(window);
	}

	/**
	 * It proves one batch after another, and sends none before the last. One failure discards all (wdpost_run.go:482), and
	 * the next head starts again (wdpost_changehandler.go:261).
	 */
	async #generate(window: Window): Promise<void> {
		const cycle: Cycle = {};
		this.#cycles.set(window.info.open, cycle);
		try {
			const posts: Post[] = [];
			for (const batch of this.batchesOf(window)) posts.push(...(await this.#proveBatch(window, batch)));
			cycle.posts = posts;
		} catch (error) {
			this.warn(error);
			this.#cycles.delete(window.info.open);
		}
		await this.#submitIfReady(window);
	}

	/** wdpost_run.go:329-506. A partition without a readable sector counts as done (:393), so only a restart tries it again. */
	async #proveBatch({ miner, info }: Window, batch: readonly Partition[]): Promise<Post[]> {
		const refused = new Set<number>();
		while (this.world.chain.height < info.close) {
			const good = batch
				.flatMap((partition) => this.dueSectors(partition))
				.filter((sector) => this.canRead(miner, sector) && !refused.has(sector));
			if (good.length === 0) break;
			const { post, skipped } = await this.attempt(batch, good);
			// It draws the challenge again from its full node, before it accepts the proof.
			if (this.daemon.host.clock.ended.aborted) throw new Error('getting current head: RPCConnectionError');
			if (post !== undefined) return [post];
			if (skipped.length === 0) await this.clock.sleep(VERIFY_AGAIN_MS);
			for (const sector of skipped) refused.add(sector);
		}
		return [];
	}

	/** wdpost_changehandler.go:454-502. After a failed send, the next head sends all the kept proofs again. */
	async #submitIfReady({ miner, info }: Window): Promise<void> {
		const cycle = this.#cycles.get(info.open);
		const { height } = this.world.chain;
		if (!cycle?.posts || cycle.isSubmitted || height < info.open + SUBMIT_CONFIDENCE || height >= info.close) return;
		cycle.isSubmitted = true;
		const errors: unknown[] = [];
		for (const post of cycle.posts)
			await submitPost(this.daemon, miner, await this.messageOf(post), this, this.server.addresses).catch(
				(error: unknown) => errors.push(error),
			);
		cycle.isSubmitted = errors.length === 0;
		for (const error of errors) this.warn(error);
	}

	protected async open(): Promise<void> {
		this.#hasScheduler = !this.disablesWindowPost;
		this.#cycles.clear();
		const [{ id }] = this.miners;
		const call = (url: string, method: string) => this.#call(url, method, [], HEARTBEAT_MS / 2);
		const server = await fakeLotusMiner({ serve: this.serveAt(this.#port), call });
		this.server = Object.assign(server, { token: this.token, vanilla: (body) => this.#vanilla(body) });
		Object.assign(server.methods, {
			ActorAddress: () => `f0${id}`,
			ActorSectorSize: (_address) => {
				if (this.daemon.host.clock.ended.aborted) throw new Error('RPCConnectionError');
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
		const worker = this.server.worker(kind);
		if (worker === undefined) {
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
		const own = this.workers.find(({ url }) => worker.url === `${url}/rpc/v0`);
		if (own !== undefined) return own.prove(wanted);
		this.#open.add(wanted);
		try {
			return await requestProof((method, params) => this.#call(worker.url, method, params), wanted);
		} finally {
			this.#open.delete(wanted);
		}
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

	async #call(url: string, method: string, params: readonly unknown[], timeoutMs?: number) {
		const headers = { authorization: `Bearer ${CALLBACK_TOKEN}` };
		const body = Buffer.from(JSON.stringify({ jsonrpc: '2.0', id: 1, method: `Filecoin.${method}`, params }));
		const sent = this.world.web.send(this, new URL(url), { method: 'POST', headers, body, timeoutMs });
		const { result, error } = JSON.parse(Buffer.from((await sent).body as Uint8Array).toString());
		if (error) throw new Error(error.message);
		return result;
	}
}
