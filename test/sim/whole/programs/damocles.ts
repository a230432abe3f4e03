/**
 * damocles-manager in its two modes. With an adapter, neither falls back to a prover of its own.
 * Files are those of damocles-manager/modules at commit 4235a895.
 */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { stringify } from 'smol-toml';
import { PosterError } from '../../../../src/domain/errors.ts';
import { limits } from '../../../../src/domain/limits.ts';
import { proofShape } from '../../../../src/domain/proofs/proof.ts';
import { retryUntilLate } from '../../../../src/node/programs/damocles/adapter/ext-prover.ts';
import type { PostStatement } from '../../../../src/ports/verifier.ts';
import { fakeDamoclesManager, outputOf, SWEEP_MS } from '../../../support/programs/damocles/manager.ts';
import { MESSAGER_MAX_FEE, Messager } from '../../../support/programs/damocles/messager.ts';
import { DamoclesPoster } from '../../../support/programs/damocles/window-post.ts';
import type { Answer, Post } from '../../../support/programs/site.ts';
import type { Disk } from '../fakes/disk.ts';
import { submits } from '../layout.ts';
import { Caller } from './program.ts';

const PORT = 1789;

export abstract class Damocles extends Caller {
	/** `GasFeeCap` and `MaxFeeCap`, in attoFIL per gas. The second counts only if the first is zero (config.go:325-345). */
	gasFeeCap = 5n * 10n ** 9n;
	maxFeeCap = 0n;
	/** This limit is sophon-messager's. */
	maxFee = MESSAGER_MAX_FEE;
	/** `[Miners.PoSt] Senders`, by miner. */
	readonly senders = new Map<number, readonly string[]>(
		this.miners.map((one) => [
			one.id,
			[submits(one) ? this.world.chain.workerOf(one.id) : this.world.chain.senderOf(one.id)],
		]),
	);
	/** The miners with `Enabled = false`, which a take-over sets. */
	readonly disabled = new Set(this.miners.map(({ id }) => id)).difference(new Set(this.enabledAtFirst));
	/** Those that its process has read at its start. */
	#disabledAtStart = new Set(this.disabled);
	/** False if it runs with neither `--worker-prover` nor `--ext-prover`. A change needs a restart. */
	isAttached = true;
	isMessagerDown = false;
	readonly #messager = new Messager(this.daemon, this.warn);
	#poster = new DamoclesPoster(this);

	/** An adapter's node with disks reads sector-manager.cfg, as after `init --attach`. */
	adapterConfig(): object {
		return this.adapter.disks.length === 0 ? {} : { storage: { damocles_config: this.writeConfig() } };
	}

	protected recordKeys(): object {
		return { program: 'damocles', api: [`http://${this.host}:${PORT}`], config_file: this.writeConfig() };
	}

	/** Returns the path of sector-manager.cfg. */
	writeConfig(): string {
		const [GasFeeCap, MaxFeeCap] = [this.gasFeeCap, this.maxFeeCap].map((cap) => `${Number(cap) / 1e9} nanoFIL`);
		const common = { GasFeeCap, MaxFeeCap };
		const Miners = this.miners.map(({ id }) => ({
			Actor: id,
			PoSt: { Enabled: !this.disabled.has(id), Senders: this.senders.get(id), ...common },
		}));
		const PersistStores = (this.adapter?.disks ?? []).map(({ path }) => ({ Path: path }));
		const file = join(this.world.folder, 'sector-manager.cfg');
		writeFileSync(file, stringify({ Common: { PersistStores }, Miners }));
		return file;
	}

	override start(): Promise<void> {
		this.#disabledAtStart = new Set(this.disabled);
		return super.start();
	}

	protected readonly isEnabled = (miner: number): boolean => !this.#disabledAtStart.has(miner);

	override kill(): void {
		super.kill();
		this.#poster = new DamoclesPoster(this);
	}

	/** Its index names one store (impl/sectors/tracker.go:120-128). Here the copies of a layout count as one replicated store. */
	protected looksIn({ path, traits }: Disk, miner: number, sector: number): boolean {
		// `CachedFilesForSectorSize` in modules/util/util.go.
		if (traits.get(`s-t0${miner}-${sector}`) === 'no-t_aux') return false;
		return this.index.sectors(miner, path).includes(sector);
	}

	/** A miner needs `Enabled` and a valid sender (poster/poster.go:216-220). */
	protected onHead(): void {
		const enabled = this.miners.filter(({ id }) => this.isEnabled(id) && this.#senderOf(id) !== undefined);
		for (const { id } of enabled) this.#poster.onHead(id);
		if (!this.isMessagerDown) this.#messager.select(this.maxFee);
	}

	/** poster/runner.go:859-888 */
	async send(post: Post): Promise<void> {
		const From = this.#senderOf(post.miner);
		const GasFeeCap = `${this.gasFeeCap || this.maxFeeCap}`;
		const message = { ...(await this.messageOf(post)), From, GasFeeCap };
		// Its client repeats a call until the messager answers (../pkg/messager/api.go:42).
		while (this.isMessagerDown) await this.clock.sleep(this.world.layout.epochMs);
		this.#messager.add(message);
		this.#messager.select(this.maxFee);
	}

	/** The richest configured sender that the miner accepts, even if it is empty (address/sender_selector.go:123-168). */
	#senderOf(miner: number): string | undefined {
		const { daemon } = this;
		const { owner, worker, control } = daemon.addressesOf(miner);
		const valid = this.senders.get(miner).filter((key) => [owner, worker, ...control].includes(key));
		return valid.sort((a, b) => Number(daemon.account(b).balance - daemon.account(a).balance))[0];
	}
}

/** The mesh takes jobs from the manager's queue. */
export class WorkerProver extends Damocles {
	override readonly sendsBlocks = false;
	server: Awaited<ReturnType<typeof fakeDamoclesManager>>;
	readonly jobs = new Map();

	override adapterConfig(): object {
		return { ...super.adapterConfig(), damocles_worker: { managers: [`/dns/${this.host}/tcp/${PORT}`] } };
	}

	protected async open(): Promise<void> {
		const state = { jobs: this.jobs, hasWorkerProver: this.isAttached, isEnabled: this.isEnabled };
		this.server = await fakeDamoclesManager({ serve: this.serveAt(PORT), now: () => this.clock.now(), ...state });
		this.clock.every(SWEEP_MS, this.server.sweep);
	}

	protected async prove(wanted: PostStatement): Promise<Answer> {
		if (this.adapter === undefined || !this.isAttached) return this.proveAlone(wanted);
		const { clock } = this;
		const { proofs, faults } = await outputOf(this.#jobFor(wanted), (ms) => clock.sleep(ms));
		return { proof: Buffer.from(proofs[0] ?? '', 'base64'), skipped: faults };
	}

	/** The same input gives the same job, with its old answer or error (impl/prover/worker/job_mgr_kv.go:118). */
	#jobFor(wanted: PostStatement) {
		const known = this.jobs.values().find((job) => isDeepStrictEqual(job.wanted, wanted));
		return known ?? Object.assign(this.server.add(wanted), { wanted });
	}

	/** Runs `wdpost reset` for the jobs that a message names. `wdpost list` hides those with faults, unless it has `--all`. */
	resetJobsAsAdvised(text: string): void {
		if (!text.includes('wdpost reset')) return;
		for (const { Id, error, output } of this.jobs.values()) {
			if (error || (output?.faults.length && text.includes('wdpost list --all')))
				this.server.methods.WdPoStResetJob(Id);
		}
	}
}

/** The manager runs `poster-node ext-prover` on the adapter's machine, and that program uses the control API. */
export class ExtProver extends Damocles {
	protected async open(): Promise<void> {
		await fakeDamoclesManager({ serve: this.serveAt(PORT), hasWorkerProver: false, isEnabled: this.isEnabled });
		if (this.adapter === undefined || !this.isAttached) return;
		for (const kind of this.world.layout.hasWinning ? ['window', 'winning'] : ['window'])
			this.clock.every(limits.extProverAnnounceMs, () => this.#post('/ext-prover', { kind }).catch(() => undefined));
	}

	protected async prove({ sectors, ...challenge }: PostStatement): Promise<Answer> {
		if (this.adapter === undefined || !this.isAttached) return this.proveAlone({ sectors, ...challenge });
		const { kind } = proofShape(challenge.proofType);
		const task = kind === 'window' ? { sectors } : { sector: sectors[0].number, commR: sectors[0].commR };
		const ask = () => this.#post(`/${kind}-post`, { ...challenge, ...task });
		const ports = { clock: this.clock, warn: () => undefined };
		const { proof, skipped = [] } = await retryUntilLate(`${kind}_post`, ask, ports, new AbortController().signal);
		return { proof: proof && Buffer.from(proof, 'base64'), skipped };
	}

	async #post(path: string, json: object) {
		const { body } = await this.adapter
			.send('POST', path, Buffer.from(JSON.stringify(json)), undefined, this)
			.catch((cause: unknown) => {
				throw new PosterError('node-not-running', 'no running node', { cause });
			});
		const answer = JSON.parse(Buffer.from(body as Uint8Array).toString());
		if (answer.error) throw new PosterError(answer.error.code, answer.error.message);
		return answer;
	}
}
