/**
 * Translates the line protocol of a Damocles ext-prover (venus-shared `ext_prover`) to frames. After a ready line, each
 * proof is one JSON line in each direction.
 */
import { PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import { PROOF_BYTES } from '../../../domain/proofs/proof.ts';
import { frameError, type NativeFrame, NO_BODY, numberField, parseHeader, type WireFormat } from '../worker/frame.ts';

const NEWLINE = 10;

export const DAMOCLES_LINES = linesOf('window_post');
export const DAMOCLES_WINNING_LINES = linesOf('winning_post');

function linesOf(stage: string): WireFormat {
	return {
		decoder: () => new LineDecoder(`${stage} processor ready`),
		encode: ({ job, task }) => [Buffer.from(`${JSON.stringify({ id: job, task })}\n`)],
	};
}

class LineDecoder {
	readonly #readyLine: string;
	#rest: Buffer = Buffer.alloc(0);
	#isReady = false;

	constructor(readyLine: string) {
		this.#readyLine = readyLine;
	}

	*push(chunk: Buffer): Generator<NativeFrame> {
		this.#rest = this.#rest.length === 0 ? chunk : Buffer.concat([this.#rest, chunk]);
		for (;;) {
			const end = this.#rest.indexOf(NEWLINE);
			if (end > limits.externalLineBytes || (end < 0 && this.#rest.length > limits.externalLineBytes)) {
				throw frameError(`a line of more than ${limits.externalLineBytes} bytes`);
			}
			if (end < 0) return;
			const line = this.#rest.subarray(0, end).toString('utf8').trim();
			this.#rest = this.#rest.subarray(end + 1);
			yield this.#isReady ? answer(line) : this.#ready(line);
		}
	}

	#ready(line: string): NativeFrame {
		if (line === this.#readyLine) {
			this.#isReady = true;
			return { header: { type: 'ready', gpus: ['external'] }, body: NO_BODY };
		}
		throw new PosterError('native-protocol', `the external prover began with "${line.slice(0, 80)}"`, {
			advice: `Its first line must be "${this.#readyLine}", and nothing but answers may follow on stdout.`,
		});
	}
}

function answer(line: string): NativeFrame {
	const header = parseHeader(line, 'a line');
	const job = numberField(header, 'id');
	const complaint = header['err_msg'];
	if (typeof complaint === 'string') return failed(job, 'external', complaint.slice(0, limits.errorChars));
	const output = header['output'];
	if (typeof output !== 'object' || output === null) throw frameError('an answer without output');
	const { faults = [], proofs } = output as { faults?: unknown; proofs?: unknown };
	if (!Array.isArray(faults) || !Array.isArray(proofs)) throw frameError('an output without proofs or faults');
	// Accepting skipped sectors here would fault them, although other nodes may be able to read them.
	if (faults.length > 0) return failed(job, 'faults', `the external prover cannot read ${faults.length} sectors`);
	const proof = proofs.length === 1 ? proofBytes(proofs[0]) : undefined;
	if (proof?.length !== PROOF_BYTES) throw frameError(`${proofs.length} proofs instead of one of ${PROOF_BYTES} bytes`);
	return { header: { type: 'proof', job, phases: {} }, body: proof };
}

/** Provers written for the Go parent send base64. Those for the Rust parent send an array. */
function proofBytes(value: unknown): Uint8Array | undefined {
	if (typeof value === 'string') return Buffer.from(value, 'base64');
	const isBytes = Array.isArray(value) && value.every((byte) => Number.isInteger(byte) && byte >= 0 && byte <= 255);
	return isBytes ? Uint8Array.from(value as number[]) : undefined;
}

function failed(job: number, code: string, reason: string): NativeFrame {
	const advice = 'Look into the log of the external prover.';
	return { header: { type: 'failed', job, code, reason, advice }, body: NO_BODY };
}
