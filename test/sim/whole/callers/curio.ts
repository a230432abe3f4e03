/** Curio reads the sectors itself and has no prover of its own. It gives up a task after five attempts, for good. */
import type { PostStatement } from '../../../../src/ports/verifier.ts';
import { proofIn, proveRequest } from '../../../support/curio-client.ts';
import { fakeVanilla } from '../../../support/fakes/fake-proofs.ts';
import { type Answer, Caller } from './caller.ts';

const PORT = 9820;
/** `MaxFailures` in tasks/window/compute_task.go. */
const ATTEMPTS = 5;

export class Curio extends Caller {
	/** At the opening. */
	protected readonly startEpochs = 20;

	adapterConfig(): object {
		return { curio: { listen: `0.0.0.0:${PORT}`, allow: ['192.0.2.0/24'] } };
	}

	protected open(): void {
		// It only calls.
	}

	/** Its tasks are in a database. */
	protected override forget(): void {
		// A restart loses nothing.
	}

	protected async prove(wanted: PostStatement): Promise<Answer> {
		if (!wanted.sectors.every(({ number }) => this.canRead(wanted.miner, number))) throw new Error('a read failed');
		const vanilla = wanted.sectors.map((sector) => fakeVanilla(wanted, sector));
		const request = { method: 'POST', headers: {}, body: Buffer.from(proveRequest(wanted, vanilla)) };
		for (let attempt = 1; ; attempt++) {
			try {
				const { body } = await this.world.web.send(this, new URL(`http://${this.adapter.host}:${PORT}`), request);
				return { proof: proofIn(body as Uint8Array), skipped: [] };
			} catch (error) {
				if (attempt === ATTEMPTS) throw error;
			}
		}
	}
}
