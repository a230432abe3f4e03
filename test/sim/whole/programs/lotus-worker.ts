/**
 * One lotus-worker, after cli/worker/worker.go at commit b835fab70. It has no health route, and each of its methods
 * needs an admin token (api/api_worker.go).
 */
import { randomUUID } from 'node:crypto';
import { raceSignal } from 'race-signal';
import type { PostStatement } from '../../../../src/ports/verifier.ts';
import { dispatch } from '../../../support/fakes/json-server.ts';
import { tagProof } from '../../../support/fakes/tag-verifier.ts';
import { CALLBACK_TOKEN, READ_TOKEN } from '../../../support/programs/lotus/api.ts';
import { ConnectionError, HEARTBEAT_MS } from '../../../support/programs/lotus/worker-calls.ts';
import type { Answer } from '../../../support/programs/site.ts';
import { ProcessClock } from '../fakes/time.ts';
import type { WebRequest, WebResponse } from '../fakes/web.ts';
import type { SoftwareMachine } from '../layout.ts';
import type { LotusMiner } from './lotus.ts';
import { OWN_BLOCK_MS, type Part, START_MS } from './program.ts';

const TASKS = { window: 'post/v0/windowproof', winning: 'post/v0/winningproof', sealing: 'seal/v0/fetch' };

export class LotusWorker implements Part {
	readonly name: string;
	readonly host: string;
	readonly url: string;
	readonly stores: readonly string[];
	/** The id of the sealing store that it creates in its repo, unless it has `--no-local-storage`. */
	readonly repoStore: string | undefined;
	readonly kind: keyof typeof TASKS;
	clock: ProcessClock;
	readonly #miner: LotusMiner;
	readonly #port: number;
	readonly #startMs: number;
	#session = '';
	#isListening = false;
	/** The miner's sessions in which it has declared its stores, and in which this process has registered. */
	#declaredIn: string | undefined;
	#registeredIn: string | undefined;

	constructor(miner: LotusMiner, layout: SoftwareMachine, port: number) {
		this.#miner = miner;
		this.#port = port;
		this.#startMs = layout.startMs ?? START_MS;
		this.name = layout.name;
		this.host = `${layout.name}.invalid`;
		this.url = `http://${this.host}:${port}`;
		this.stores = layout.stores ?? [];
		this.repoStore = layout.hasNoLocalStorage ? undefined : `repo-${layout.name}-${port}`;
		this.kind = layout.proves ?? 'sealing';
	}

	get isRunning(): boolean {
		return this.clock?.ended.aborted === false;
	}

	/** The index is in the miner's memory. So it keeps the stores of a dead worker until the miner restarts. */
	get isInIndex(): boolean {
		return this.#declaredIn === this.#miner.server.session;
	}

	/** Whether the miner's reads of its stores arrive (storage/paths/remote.go:855-876). */
	get isServing(): boolean {
		return this.#isListening && !this.#miner.world.web.isBlocked(this.host, this.#miner.host);
	}

	start(): void {
		if (this.isRunning) return;
		const { time, web } = this.#miner.world;
		this.clock = new ProcessClock(time);
		this.#session = randomUUID();
		this.#registeredIn = undefined;
		const listen = (): void => {
			web.bind(this, `0.0.0.0:${this.#port}`, { answer: (request) => this.#answer(request) });
			this.#isListening = true;
			this.clock.after(0, () => this.#heartbeat());
			this.clock.every(HEARTBEAT_MS, () => this.#heartbeat());
		};
		// When the simulation begins, the site has been running for a long time.
		if (time.now === 0) listen();
		else this.clock.after(this.#startMs, listen);
	}

	kill(): void {
		this.#isListening = false;
		this.clock.kill();
	}

	/** `lotus-worker stop` first detaches its stores. */
	stop(): void {
		this.#declaredIn = undefined;
		this.kill();
	}

	/** It reads all sectors first, and proves only if it has them all (storage/sealer/worker_local.go:694-718). */
	async prove(wanted: PostStatement): Promise<Answer> {
		const { clock } = this;
		if (!this.isServing) throw new ConnectionError('RPCConnectionError');
		const miner = this.#miner;
		const skipped = wanted.sectors.flatMap(({ number }) => (miner.canRead(wanted.miner, number) ? [] : number));
		if (skipped.length > 0) return { proof: null, skipped };
		await raceSignal(clock.sleep(this.kind === 'window' ? miner.world.layout.proveMs : OWN_BLOCK_MS), clock.ended);
		miner.provedAlone.add(wanted.miner);
		return { proof: tagProof(wanted), skipped };
	}

	/** When the miner has a new session, the worker declares its stores and registers again (worker.go:727-781). */
	#heartbeat(): void {
		const { isRunning, server } = this.#miner;
		if (!isRunning || !this.isServing || this.#registeredIn === server.session) return;
		this.#declaredIn = server.session;
		this.#registeredIn = server.session;
		server.methods.WorkerConnect(`${this.url}/rpc/v0`).catch(() => undefined);
	}

	/** The routes of cmd/lotus-worker/sealworker/rpc.go:46-58, and the check of worker.go:612. */
	async #answer({ url, headers, body }: WebRequest): Promise<WebResponse> {
		const token = headers['authorization']?.replace('Bearer ', '');
		const isAdmin = token === CALLBACK_TOKEN || token === this.#miner.server.token;
		// The miner verifies each token for it.
		const isKnown = this.#miner.isRunning && (isAdmin || token === READ_TOKEN);
		if (token !== undefined && !isKnown) return { status: 401, body: '' };
		if (url.startsWith('/remote') && !isAdmin)
			return { status: 401, body: '{"Error":"unauthorized: missing admin permission"}\n' };
		if (url === '/remote/vanilla/single') {
			const { status, text, base64 } = this.#miner.server.vanilla(JSON.parse(body.toString()));
			return { status, body: text ?? Buffer.from(base64, 'base64') };
		}
		if (url !== '/rpc/v0') return { status: 404, body: '404 page not found\n' };
		const call = JSON.parse(body.toString());
		const refuse = (): never => {
			throw new Error(`missing permission to invoke '${call.method.split('.')[1]}' (need 'admin')`);
		};
		const methods = Object.entries(this.#methods()).map(([name, run]) => [name, isAdmin ? run : refuse]);
		const { status, json } = await dispatch('Filecoin', Object.fromEntries(methods), call);
		return { status, body: JSON.stringify(json) };
	}

	#methods() {
		return {
			Version: () => 0x01_07_00,
			Session: () => this.#session,
			ProcessSession: () => this.#session,
			Info: () => ({ Hostname: this.name, IgnoreResources: true }),
			TaskTypes: () => ({ [TASKS[this.kind]]: {} }),
		};
	}
}
