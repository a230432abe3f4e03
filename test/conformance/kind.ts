/** What a kind of case receives, and the comparison for damaged input. */
import assert from 'node:assert/strict';
import type { Devnet } from '../../src/devnet/devnet.ts';
import { isPosterError } from '../../src/domain/errors.ts';
import type { Chain } from '../../src/ports/chain.ts';
import type { Verifier } from '../../src/ports/verifier.ts';
import type { Random } from '../sim/common/random.ts';
import type { Answer, Upstream } from './upstream.ts';

export interface Tools {
	readonly upstream: Pick<Upstream, 'ask' | 'answer'>;
	/** The worker, which verifies the signatures of peers and remote wallets. */
	readonly verifier: Verifier;
	/** An embedded chain at a mainnet height, and the node's client of it. */
	readonly devnet: Devnet;
	readonly chain: Chain;
	readonly folder: string;
}

/** Runs one case. It rejects on a mismatch. */
export type Kind = (random: Random, tools: Tools) => Promise<void>;

/**
 * We refuse whatever the libraries refuse, and read what we accept as they do. We may refuse more, such as integers
 * above 2^53 and CBOR that is not canonical.
 */
export function assertAsStrict<T>(read: () => T, answer: Answer<T>): void {
	let value: T;
	try {
		value = read();
	} catch (error) {
		if (isPosterError(error)) return;
		throw error;
	}
	assert.deepEqual({ value }, answer);
}
