/** Runs the seeded cases of every kind. A case depends only on the seed, its kind and its number. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startDevnet } from '../../src/devnet/devnet.ts';
import { LotusChain } from '../../src/io/chain/lotus-chain.ts';
import { NativeVerifier } from '../../src/io/native/proving/verifier.ts';
import { Random } from '../sim/common/random.ts';
import { memoryLog } from '../support/memory-log.ts';
import { memoryMetrics } from '../support/memory-metrics.ts';
import { nativeChild } from '../support/native-fixtures.ts';
import { systemClock } from '../support/system-clock.ts';
import type { Kind, Tools } from './kind.ts';
import { actor } from './kinds/actor.ts';
import { bitfield, bitfieldJson } from './kinds/bitfields.ts';
import { address, amount, message, sealedCid } from './kinds/messages.ts';
import { disputeParams, paramsOf } from './kinds/params.ts';
import { challenges, constants, deadline, randomness } from './kinds/proving.ts';
import { signatureOf } from './kinds/signatures.ts';
import { startUpstream } from './upstream.ts';

/** Each kind with its percentage of the cases. Every kind runs at least once. */
export type Kinds = Readonly<Record<string, readonly [percent: number, kind: Kind]>>;

export const KINDS: Kinds = {
	bitfield: [24, bitfield],
	'bitfield-json': [6, bitfieldJson],
	'submit-post': [10, paramsOf('submit-post')],
	'declare-recovered': [6, paramsOf('declare-recovered')],
	'declare-faults': [2, paramsOf('declare-faults')],
	dispute: [1, disputeParams],
	address: [12, address],
	amount: [6, amount],
	'sealed-cid': [2, sealedCid],
	message: [8, message],
	'bls-signature': [2, signatureOf('bls')],
	'secp256k1-signature': [2, signatureOf('secp256k1')],
	randomness: [3, randomness],
	challenges: [4, challenges],
	deadline: [9, deadline],
	actor: [3, actor],
	constants: [0, constants],
};

export interface Mismatch {
	readonly kind: string;
	readonly number: number;
	readonly error: string;
	/** The last request to the libraries, as a line for the upstream program. */
	readonly request: string;
}

export interface Report {
	readonly ok: boolean;
	readonly cases: number;
	readonly mismatches: number;
	/** The number of cases of each kind. */
	readonly kinds: Readonly<Record<string, number>>;
	/** The first mismatch of each kind that has one. */
	readonly examples: readonly Mismatch[];
}

export interface RunOptions {
	readonly seed: number;
	readonly cases: number;
	readonly kinds?: Kinds;
	/** Runs only the case with this number. */
	readonly only?: number | undefined;
	readonly onKind?: (name: string, cases: number, mismatches: number) => void;
}

export async function runConformance({ seed, cases, kinds = KINDS, only, onKind }: RunOptions): Promise<Report> {
	await using stack = new AsyncDisposableStack();
	const tools = await openTools(stack, seed);
	const counts: Record<string, number> = {};
	const examples: Mismatch[] = [];
	let mismatches = 0;
	for (const [name, [percent, kind]] of Object.entries(kinds)) {
		const count = Math.max(1, Math.ceil((cases * percent) / 100));
		const numbers = only === undefined ? Array.from({ length: count }, (_, i) => i) : [only];
		const found: Mismatch[] = [];
		for (const number of numbers) {
			const failure = await runCase(kind, Random.of(seed, `${name}/${number}`), tools);
			if (failure !== undefined) found.push({ kind: name, number, ...failure });
		}
		counts[name] = numbers.length;
		mismatches += found.length;
		examples.push(...found.slice(0, 1));
		onKind?.(name, numbers.length, found.length);
	}
	const total = Object.values(counts).reduce((sum, count) => sum + count, 0);
	return { ok: mismatches === 0, cases: total, mismatches, kinds: counts, examples };
}

async function runCase(kind: Kind, random: Random, tools: Tools) {
	let last: unknown;
	const upstream: Tools['upstream'] = {
		ask(op, input) {
			last = { op, input };
			return tools.upstream.ask(op, input);
		},
		answer(op, input) {
			last = { op, input };
			return tools.upstream.answer(op, input);
		},
	};
	try {
		await kind(random, { ...tools, upstream });
		return undefined;
	} catch (error) {
		return { error: String(error), request: JSON.stringify(last ?? null) };
	}
}

async function openTools(stack: AsyncDisposableStack, seed: number): Promise<Tools> {
	const closing = <T extends { close(): Promise<void> }>(part: T): T => stack.adopt(part, () => part.close());
	const upstream = stack.use(await startUpstream());
	const folder = await mkdtemp(join(tmpdir(), 'poster-conformance-'));
	stack.defer(() => rm(folder, { recursive: true, force: true }));
	const verifier = closing(new NativeVerifier(await nativeChild('verify', '--params', folder)));
	const ports = { clock: systemClock, log: memoryLog(), metrics: memoryMetrics(), verifier };
	const devnet = closing(
		await startDevnet({ miners: [], seed: String(seed), startEpoch: 6_000_000, running: false }, ports),
	);
	for (let i = 0; i < 80; i++) await devnet.node.mine();
	const chain = closing(new LotusChain(ports, { endpoints: [{ url: devnet.url }] }));
	return { upstream, verifier, devnet, chain, folder };
}
