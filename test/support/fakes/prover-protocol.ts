/** The prover's side of docs/development/worker-protocol.md. It runs any number of jobs at once and handles cancellation. */
import { readFile } from 'node:fs/promises';
import type { CommittedSector } from '../../../src/codec/mesh/manifest.ts';
import { type ActorId, hex32, sectorNumber } from '../../../src/domain/ids.ts';
import { proofShape } from '../../../src/domain/proofs/proof.ts';
import { FrameDecoder, type FrameHeader, frameHead, type NativeFrame } from '../../../src/io/native/worker/frame.ts';
import type { PostStatement } from '../../../src/ports/verifier.ts';

const SECTOR_BYTES = 40;

interface TestProver {
	readonly gpus: readonly string[];
	acceptsVanilla(vanilla: Buffer, sector: CommittedSector, statement: PostStatement): boolean;
	prove(statement: PostStatement, signal: AbortSignal, reportProgress: () => void): Promise<Uint8Array>;
}

/** Serves jobs until stdin closes. */
export function serveProver(prover: TestProver): void {
	const jobs = new Map<unknown, AbortController>();
	const handle = async (frame: NativeFrame): Promise<void> => {
		const { type, job } = frame.header;
		if (type === 'cancel') {
			jobs.get(job)?.abort();
			send({ type: 'cancelled', job, exits: false });
			return;
		}
		const stop = new AbortController();
		jobs.set(job, stop);
		try {
			await runJob(prover, frame, stop.signal);
		} catch (error) {
			if (!stop.signal.aborted) send({ type: 'failed', job, code: 'library', reason: String(error), advice: 'none' });
		} finally {
			jobs.delete(job);
		}
	};
	const decoder = new FrameDecoder();
	send({ type: 'ready', mode: 'prove', gpus: prover.gpus });
	process.stdin.on('data', (chunk: Buffer) => {
		for (const frame of decoder.push(chunk)) void handle(frame);
	});
	process.stdin.on('end', () => process.exit(0));
}

async function runJob(prover: TestProver, frame: NativeFrame, signal: AbortSignal): Promise<void> {
	const { job, spool, slots } = frame.header;
	const phases: Record<string, number> = {};
	const runPhase = async <T>(phase: string, work: () => Promise<T>): Promise<T> => {
		const start = performance.now();
		send({ type: 'phase', job, phase, state: 'start' });
		const result = await work();
		signal.throwIfAborted();
		phases[phase] = Math.ceil(performance.now() - start);
		send({ type: 'phase', job, phase, state: 'end', ms: phases[phase] });
		return result;
	};
	const statement = statementOf(frame);
	const { vanillaBytes } = proofShape(statement.proofType);
	const bytes = await runPhase('read', () => readFile(spool as string).catch(() => Buffer.alloc(0)));
	const isComplete = statement.sectors.every((sector, k) => {
		const at = ((slots as number[])[k] ?? 0) * vanillaBytes;
		const vanilla = bytes.subarray(at, at + vanillaBytes);
		return vanilla.length === vanillaBytes && prover.acceptsVanilla(vanilla, sector, statement);
	});
	if (!isComplete) {
		send({ type: 'failed', job, code: 'bad-vanilla', reason: 'a vanilla proof is missing', advice: 'none' });
		return;
	}
	const reportProgress = (): void => send({ type: 'phase', job, phase: 'prove', state: 'progress', permille: 0 });
	const proof = await runPhase('prove', () => prover.prove(statement, signal, reportProgress));
	send({ type: 'proof', job, phases }, proof);
}

export function statementOf({ header, body }: NativeFrame): PostStatement {
	const bytes = Buffer.from(body);
	const sectors = [];
	for (let at = 0; at < bytes.length; at += SECTOR_BYTES) {
		const number = sectorNumber(Number(bytes.readBigUInt64LE(at)));
		sectors.push({ number, commR: hex32(bytes.subarray(at + 8, at + SECTOR_BYTES).toString('hex')) });
	}
	return {
		proofType: header['proofType'] as number,
		miner: header['minerId'] as ActorId,
		randomness: hex32(header['randomness'] as string),
		sectors,
	};
}

function send(header: FrameHeader, body: Uint8Array = new Uint8Array(0)): void {
	process.stdout.write(Buffer.concat([frameHead(header, body.length), body]));
}
