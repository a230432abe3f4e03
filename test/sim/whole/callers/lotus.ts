/** One lotus-miner. Without a worker it uses its own prover, which always works unless it is disabled. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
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
const SEALED_AND_CACHE = 2 | 4;
const OWN_BLOCK_MS = 2_000;

export class LotusMiner extends Caller {
	protected readonly startEpochs = 1;
	protected override readonly repeats = true;
	token = ADMIN_TOKEN;
	/** `MaximizeWindowPoStFeeCap` is on by default. */
	override maximizesCap = true;
	server: Awaited<ReturnType<typeof fakeLotusMiner>>;
	/** The proofs that it waits for. */
	readonly #open = new Set<PostStatement>();

	get apiInfo(): string {
		return `${this.token}:/dns/${this.host}/tcp/${PORT}/http`;
	}

	get repo(): string {
		return join(this.world.folder, 'repos', this.host);
	}

	/** An adapter's node with disks takes its paths from the repo, as after `init --attach`. */
	adapterConfig(all: readonly LotusMiner[]): object {
		const worker = { lotus_worker: { api_info: all.map(({ apiInfo }) => apiInfo), listen: '0.0.0.0:3456' } };
		if (this.adapter.disks.length === 0) return worker;
		for (const miner of all) miner.writeRepo();
		return { ...worker, storage: { lotus_storage: all.map(({ repo }) => join(repo, 'storage.json')) } };
	}

	writeRepo(): void {
		const paths = this.adapter.disks.flatMap(({ path }) => (this.unlisted.has(path) ? [] : { Path: path }));
		const fees = this.maximizesCap ? '' : '[Fees]\n  MaximizeWindowPoStFeeCap = false\n';
		const files = {
			token: this.token,
			'config.toml': `[Proving]\n  DisableBuiltinWindowPoSt = ${this.world.layout.hasNoBuiltin === true}\n${fees}`,
			'storage.json': JSON.stringify({ StoragePaths: paths }),
		};
		mkdirSync(this.repo, { recursive: true });
		for (const [name, text] of Object.entries(files)) writeFileSync(join(this.repo, name), text);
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
			StorageList: () => this.#index(id),
			StorageFindSector: (_id, _files, _size, _fetch) => [{ BaseURLs: server.machines }],
		});
		this.clock.every(CHECK_MS, () => server.heartbeat());
	}

	protected async prove(wanted: PostStatement): Promise<Answer> {
		const { kind } = proofShape(wanted.proofType);
		const worker = this.server.worker(kind);
		if (worker === undefined) {
			if (kind === 'window' && this.world.layout.hasNoBuiltin) throw new Error("can't find WindowPoSt post worker");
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

	/** It learns of a path's sectors when it attaches the path. So the index keeps those whose files vanish later. */
	#index(miner: number): object {
		const paths = this.world.layout.machines.flatMap(({ disks = {} }) => Object.entries(disks));
		const listed = paths.filter(([path]) => !this.unlisted.has(path));
		const entry = (number: number) => ({ Miner: miner, Number: number, SectorFileType: SEALED_AND_CACHE });
		return Object.fromEntries(listed.map(([path, sectors]) => [path, (sectors[miner] ?? []).map(entry)]));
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
