/** The events that many tests of the core deliver, and a way to pick out one effect. */
import assert from 'node:assert/strict';
import { resultHash } from '../../../src/codec/mesh/work-id.ts';
import type { Effect } from '../../../src/core/api.ts';
import { Bitfield } from '../../../src/domain/bitfield.ts';
import { type CoreBench, MINER } from '../../support/core.ts';
import { NOW, of } from '../../support/submit-bench.ts';

/** The first effect of this type. It fails the test if there is none. */
export function firstOf(effects: readonly Effect[], type: Effect['type']) {
	return of(effects, type)[0] ?? assert.fail(`no effect is of type ${type}`);
}

/** Delivers a local view of `MINER`, whose sender has sent nothing yet. */
export function showView(bench: CoreBench, epoch: number, challenges) {
	const sender = { address: bench.state.roster.roster.miners[0].sender, nonce: 0, pool: [] };
	return bench.give({ type: 'chain-view', view: { miner: MINER, epoch, challenges, sender, baseFee: 100n } });
}

/** Delivers a head, and then its view. */
export function showChain(bench: CoreBench, epoch: number, challenges) {
	return [...bench.give({ type: 'head', epoch }), ...showView(bench, epoch, challenges)];
}

/** This node has read all four sectors of a partition of `ClaimBench`. */
export function gatherAll(bench: CoreBench, { id }) {
	return bench.give({ type: 'gathered', work: id, peer: bench.id('self'), ok: Bitfield.of([0, 1, 2, 3]), failed: [] });
}

/** A result whose proof repeats the byte `fill`. */
export function resultOf(work, { fill = 0, skipped = Bitfield.empty } = {}) {
	return { work, proof: new Uint8Array(192).fill(fill), skipped, refusals: [], proveMs: 1 };
}

/** Delivers a member's result, and returns the effects of the verifier's verdict on it. */
export function receiveResult(bench: CoreBench, from: string, body, at: number, verdict = 'good') {
	bench.receive(from, { kind: 'res', body }, at);
	return bench.give({ type: 'verified', work: body.work, hash: resultHash(body.proof, body.skipped), verdict });
}

/** Delivers a message of the submitter `other`, and finds its signature valid. */
export function receiveMessage(bench: CoreBench, submission, at = NOW) {
	const received = bench.receive('other', { kind: 'sub', body: submission }, at);
	return [...received, ...bench.give({ type: 'message-checked', cid: submission.cid, verdict: 'good' })];
}

/** Answers every verification that these effects ask for. */
export function verifyAll(bench: CoreBench, effects: readonly Effect[], verdict = 'good') {
	return of(effects, 'verify').flatMap(({ work, hash }) =>
		bench.give({ type: 'verified', work: work.id, hash, verdict }),
	);
}
