/** damocles-manager in its two modes. Neither falls back to a prover of its own, or repeats a failed partition. */
import { retryUntilLate } from '../../../../src/compat/damocles/ext-prover.ts';
import { PosterError } from '../../../../src/domain/errors.ts';
import { limits } from '../../../../src/domain/limits.ts';
import { proofShape } from '../../../../src/domain/proof.ts';
import type { PostStatement } from '../../../../src/ports/verifier.ts';
import { fakeDamoclesManager, isFinal, SWEEP_MS } from '../../../support/fakes/damocles-manager.ts';
import { type Answer, Caller } from './caller.ts';

const PORT = 1789;
/** `DefaultChallengeConfidence` in modules/poster/poster.go. */
const START_EPOCHS = 10;
/** `runNotifyJobDone` in modules/impl/prover/worker. */
const POLL_MS = 3_000;

/** The mesh takes jobs from the manager's queue. */
export class WorkerProver extends Caller {
	protected readonly startEpochs = START_EPOCHS;
	override readonly sendsBlocks = false;
	server: Awaited<ReturnType<typeof fakeDamoclesManager>>;

	adapterConfig(): object {
		return { damocles_worker: { managers: [`/dns/${this.host}/tcp/${PORT}`] } };
	}

	protected async open(): Promise<void> {
		this.server = await fakeDamoclesManager({ serve: this.serveAt(PORT), now: () => this.clock.now() });
		this.clock.every(SWEEP_MS, this.server.sweep);
	}

	protected async prove(wanted: PostStatement): Promise<Answer> {
		const { clock } = this;
		const job = this.server.add(wanted);
		while (!isFinal(job)) await clock.sleep(POLL_MS);
		if (job.error !== '') throw new Error(job.error);
		return { proof: Buffer.from(job.output.proofs[0] ?? '', 'base64'), skipped: job.output.faults };
	}
}

/** The manager runs `poster-node ext-prover` on the adapter's machine, and that program uses the control API. */
export class ExtProver extends Caller {
	protected readonly startEpochs = START_EPOCHS;

	adapterConfig(): object {
		return {};
	}

	protected open(): void {
		for (const kind of this.world.layout.hasWinning ? ['window', 'winning'] : ['window'])
			this.clock.every(limits.extProverAnnounceMs, () => this.#post('/ext-prover', { kind }).catch(() => undefined));
	}

	protected async prove({ sectors, ...challenge }: PostStatement): Promise<Answer> {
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
