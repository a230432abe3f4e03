/** One lotus-miner. Without a worker it uses its own prover, which always works. */
import { encodeSector, leafChallenges } from '../../../../src/compat/lotus/wire.ts';
import { proofShape } from '../../../../src/domain/proof.ts';
import type { PostStatement } from '../../../../src/ports/verifier.ts';
import { fakeVanilla } from '../../../support/fakes/fake-proofs.ts';
import { ADMIN_TOKEN, CALLBACK_TOKEN, fakeLotusMiner } from '../../../support/fakes/lotus-miner.ts';
import { tagProof } from '../../../support/fakes/tag-verifier.ts';
import { commROf, SECTOR_BYTES } from '../fakes/disk.ts';
import { type Answer, Caller } from './caller.ts';

const PORT = 2345;
/** `HeartbeatInterval` in storage/paths/index.go. A check may take half of it. */
const CHECK_MS = 10_000;
const OWN_BLOCK_MS = 2_000;

export class LotusMiner extends Caller {
	protected readonly startEpochs = 1;
	protected override readonly repeats = true;
	token = ADMIN_TOKEN;
	server: Awaited<ReturnType<typeof fakeLotusMiner>>;
	/** The proofs that it waits for. */
	readonly #open = new Set<PostStatement>();

	get apiInfo(): string {
		return `${this.token}:/dns/${this.host}/tcp/${PORT}/http`;
	}

	adapterConfig(all: readonly LotusMiner[]): object {
		return { lotus_worker: { api_info: all.map(({ apiInfo }) => apiInfo), listen: '0.0.0.0:3456' } };
	}

	protected async open(): Promise<void> {
		const [{ id }] = this.miners;
		const call = (url: string, method: string) => this.#call(url, method, [], CHECK_MS / 2);
		const server = await fakeLotusMiner({ serve: this.serveAt(PORT), call });
		this.server = Object.assign(server, { token: this.token, vanilla: (body) => this.#vanilla(body) });
		Object.assign(server.methods, {
			ActorAddress: () => `f0${id}`,
			ActorSectorSize: (_address) => SECTOR_BYTES,
			StorageLocal: () => ({}),
			StorageFindSector: (_id, _files, _size, _fetch) => [{ BaseURLs: server.machines }],
		});
		this.clock.every(CHECK_MS, () => server.heartbeat());
	}

	protected async prove(wanted: PostStatement): Promise<Answer> {
		const { kind } = proofShape(wanted.proofType);
		const worker = this.server.worker(kind);
		if (worker === undefined) {
			await this.clock.sleep(kind === 'window' ? this.world.layout.proveMs : OWN_BLOCK_MS);
			const skipped = wanted.sectors.flatMap(({ number }) => (this.canRead(wanted.miner, number) ? [] : number));
			this.provedAlone.add(wanted.miner);
			return { proof: skipped.length > 0 ? null : tagProof(wanted), skipped };
		}
		const head = [wanted.proofType, wanted.miner, wanted.sectors.map((sector) => encodeSector(wanted, sector))];
		const randomness = Buffer.from(wanted.randomness, 'hex').toString('base64');
		this.#open.add(wanted);
		try {
			if (kind === 'winning') {
				const [{ ProofBytes }] = await this.#call(worker.url, 'GenerateWinningPoSt', [...head, randomness]);
				return { proof: Buffer.from(ProofBytes, 'base64'), skipped: [] };
			}
			const { PoStProofs, Skipped } = await this.#call(worker.url, 'GenerateWindowPoSt', [...head, 0, randomness]);
			const proof = PoStProofs.ProofBytes && Buffer.from(PoStProofs.ProofBytes, 'base64');
			return { proof, skipped: (Skipped ?? []).map((sector) => sector.Number) };
		} finally {
			this.#open.delete(wanted);
		}
	}

	/** `generateSingleVanillaProof` in storage/paths/http_handler.go. A fake proof needs the randomness behind the leaves. */
	#vanilla({ Miner: miner, Sector: { SectorNumber: number, Challenge: leaves } }) {
		const wanted = this.#open.values().find((one) => leafChallenges(one, number)[0] === leaves[0]);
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
