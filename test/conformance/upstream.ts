/** Runs the program in `upstream/`, which answers requests with Filecoin's published Rust libraries. */
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { defaultCacheDir } from '../../src/io/native/build/build.ts';

/** A set as Lotus writes it in JSON: run lengths, zeros first. The empty set is `[0]`. */
export type RunLengths = readonly number[];

/** The parameters of a miner actor method. Bytes are hex. */
export type UpstreamCall =
	| {
			readonly kind: 'submit-post';
			readonly deadline: number;
			readonly partitions: readonly { readonly index: number; readonly skipped: RunLengths }[];
			readonly proofs: readonly { readonly type: number; readonly bytes: string }[];
			readonly commitEpoch: number;
			readonly commitRandomness: string;
	  }
	| {
			readonly kind: 'declare-faults' | 'declare-recovered';
			readonly declarations: readonly {
				readonly deadline: number;
				readonly partition: number;
				readonly sectors: RunLengths;
			}[];
	  }
	| { readonly kind: 'dispute'; readonly deadline: number; readonly postIndex: number };

export interface UpstreamMessage {
	/** The signed message in Lotus's JSON. */
	readonly json: { readonly Message: Record<string, unknown>; readonly Signature: Record<string, unknown> };
	readonly bytes: string;
	readonly unsignedBytes: string;
	/** The CID under which the message lands. */
	readonly cid: string;
	readonly unsignedCid: string;
}

export type Answer<T> = { readonly value: T } | { readonly refused: string };

export interface Upstream extends AsyncDisposable {
	/** `upstream/src/main.rs` lists the operations. */
	answer<T>(op: string, input?: unknown): Promise<Answer<T>>;
	/** Like `answer`, but rejects if the libraries refuse the input. */
	ask<T>(op: string, input?: unknown): Promise<T>;
}

let built: Promise<string> | undefined;

/** Builds the program once per process and returns its path. The first build on a machine takes minutes. */
export function buildUpstream(): Promise<string> {
	const target = join(defaultCacheDir(process.env), 'conformance-target');
	built ??= promisify(execFile)('cargo', ['build', '--locked', '--quiet', '--target-dir', target], {
		cwd: join(import.meta.dirname, 'upstream'),
	}).then(() => join(target, 'debug', 'upstream'));
	return built;
}

export async function startUpstream(): Promise<Upstream> {
	const child = spawn(await buildUpstream(), { stdio: ['pipe', 'pipe', 'inherit'] });
	const closed = once(child, 'close');
	const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
	const answer = async <T>(op: string, input?: unknown): Promise<Answer<T>> => {
		child.stdin.write(`${JSON.stringify({ op, input })}\n`);
		const line = await lines.next();
		assert(line.done !== true, `the upstream program ended during ${op}`);
		return JSON.parse(line.value);
	};
	return {
		answer,
		async ask<T>(op: string, input?: unknown): Promise<T> {
			const reply = await answer<T>(op, input);
			if ('refused' in reply) throw new Error(`Filecoin's libraries refuse ${op}: ${reply.refused}`);
			return reply.value;
		},
		async [Symbol.asyncDispose]() {
			child.stdin.end();
			await closed;
		},
	};
}

/**
 * Decodes a signed message, given as CBOR or in Lotus's JSON, down to the sets in its parameters, and verifies its
 * signature. Rejects with the libraries' reason, such as "bitfield not minimally encoded".
 */
export async function decodeWithUpstream(
	signed: Uint8Array | object,
): Promise<UpstreamMessage & { readonly call: UpstreamCall }> {
	await using upstream = await startUpstream();
	const bytes =
		signed instanceof Uint8Array
			? Buffer.from(signed).toString('hex')
			: (await upstream.ask<UpstreamMessage>('encode-message', signed)).bytes;
	return await upstream.ask('inspect-message', bytes);
}
