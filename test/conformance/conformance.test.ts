/**
 * Compares our encodings and chain rules with Filecoin's published Rust libraries, on 10,000 seeded cases at mainnet's
 * shapes. The libraries are fvm_shared, fvm_ipld_bitfield, fil_actor_miner_state, bls-signatures and
 * filecoin-proofs-api. The first run builds them, which takes minutes.
 *
 * Encodings are checked in both directions, and damaged input that the libraries refuse must be refused too. A case
 * depends only on the seed, its kind and its number, so `--test-name-pattern=KIND` repeats a mismatch.
 *
 * No published library covers the mpool, gas, or the actor's checks of callers, epochs and fee debt. Recorded Lotus
 * answers check the order of the parts of a randomness draw.
 */
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { encodeMeshBitfield } from '../../src/codec/chain/rle-plus.ts';
import { startDevnet } from '../../src/devnet/devnet.ts';
import { LotusChain } from '../../src/io/chain/lotus-chain.ts';
import { NativeVerifier } from '../../src/io/native/proving/verifier.ts';
import { Random } from '../sim/common/random.ts';
import { memoryLog } from '../support/memory-log.ts';
import { memoryMetrics } from '../support/memory-metrics.ts';
import { nativeChild } from '../support/native-fixtures.ts';
import { SEED } from '../support/seeded.ts';
import { systemClock } from '../support/system-clock.ts';
import type { Kind, Tools } from './kind.ts';
import { actor } from './kinds/actor.ts';
import { bitfield, bitfieldJson, bitfieldWith } from './kinds/bitfields.ts';
import { address, amount, message, sealedCid } from './kinds/messages.ts';
import { disputeParams, paramsOf } from './kinds/params.ts';
import { challenges, constants, deadline, randomness } from './kinds/proving.ts';
import { signatureOf } from './kinds/signatures.ts';
import { startUpstream } from './upstream.ts';

const KINDS: Readonly<Record<string, readonly [cases: number, kind: Kind]>> = {
	bitfield: [2400, bitfield],
	'bitfield-json': [600, bitfieldJson],
	'submit-post': [1000, paramsOf('submit-post')],
	'declare-recovered': [600, paramsOf('declare-recovered')],
	'declare-faults': [200, paramsOf('declare-faults')],
	dispute: [100, disputeParams],
	address: [1200, address],
	amount: [600, amount],
	'sealed-cid': [200, sealedCid],
	message: [800, message],
	'bls-signature': [200, signatureOf('bls')],
	'secp256k1-signature': [200, signatureOf('secp256k1')],
	randomness: [300, randomness],
	challenges: [400, challenges],
	deadline: [900, deadline],
	actor: [300, actor],
	constants: [1, constants],
};

const SHOWN_CHARACTERS = 2000;

for (const [name, [cases, kind]] of Object.entries(KINDS)) {
	test(`${name} agrees with Filecoin's libraries`, () => compare(name, cases, kind));
}

test('the comparison catches an encoder that leaves a trailing zero byte', async () => {
	await assert.rejects(compare('bitfield', 2400, bitfieldWith(encodeMeshBitfield)), /bitfield not minimally encoded/);
});

async function compare(name: string, cases: number, kind: Kind): Promise<void> {
	await using stack = new AsyncDisposableStack();
	const tools = await openTools(stack, SEED);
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
	for (let number = 0; number < cases; number++) {
		try {
			await kind(Random.of(SEED, `${name}/${number}`), { ...tools, upstream });
		} catch (cause) {
			const request = JSON.stringify(last ?? null).slice(0, SHOWN_CHARACTERS);
			throw new Error(`Case ${number} of TEST_SEED=${SEED}: ${String(cause)}\nLast request: ${request}`, { cause });
		}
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
