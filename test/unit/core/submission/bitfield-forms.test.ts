/** Messages whose skipped sectors have different bytes on the chain and in releases 0.1 and 0.2. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeCbor, encodeCbor } from '../../../../src/codec/cbor.ts';
import { encodeMeshBitfield } from '../../../../src/codec/chain/rle-plus.ts';
import { extensionData } from '../../../../src/codec/mesh/extension.ts';
import { SUBMISSION } from '../../../../src/codec/mesh/submission.ts';
import { readStatement, writeStatement } from '../../../../src/core/runtime/index.ts';
import { Bitfield } from '../../../../src/domain/bitfield.ts';
import { DUE_CHALLENGE, published, seal } from '../../../support/core.ts';
import {
	dueOf,
	messageOf,
	of,
	paramsOf,
	preparedFor,
	SubmitBench,
	secondsOf,
	sectors,
} from '../../../support/submit-bench.ts';
import { receiveMessage } from '../events.ts';

/** `5002` on the chain and in the mesh. */
const SAME = Bitfield.of([2]);
/** `a8` on the chain and `a800` in the mesh. */
const DIFFERENT = Bitfield.of([1, 2]);
/** Skips without a holder's refusal are sent only near the close. */
const LATE = DUE_CHALLENGE.close - 10;

function signed(skipped: Bitfield) {
	const bench = new SubmitBench();
	bench.prove(0, skipped);
	const [prepare] = of(bench.see(LATE), 'prepare');
	return { bench, ...bench.sign(prepare) };
}

function restart(bench: SubmitBench) {
	bench.restart();
	bench.give({ type: 'manifest-held', root: dueOf(0).sectorRoot, sectors });
}

/** The message that release 0.2 signs. */
function misencoded(bench: SubmitBench) {
	const params = paramsOf(0, { skipped: DIFFERENT });
	const fields = decodeCbor(messageOf(bench, params).signed.message.params, 1000, 'parameters');
	return messageOf(bench, params, { params: encodeCbor(fields.with(1, [[0, encodeMeshBitfield(DIFFERENT)]])) });
}

test('a message travels as a SUB in either case', () => {
	const kinds = (skipped: Bitfield) => ['sub', 'ext'].map((kind) => published(signed(skipped).effects, kind).length);
	assert.deepEqual(kinds(SAME), [1, 0]);
	assert.deepEqual(kinds(DIFFERENT), [1, 0]);
});

test('a message that 0.15 has stored as an extension is pushed, and is not signed again', () => {
	const bench = new SubmitBench();
	bench.prove(0, DIFFERENT);
	const message = messageOf(bench, paramsOf(0, { skipped: DIFFERENT }));
	const data = extensionData('submission', SUBMISSION).encode(message);
	receiveMessage(bench, message);
	const [key, stored] = [...bench.disk].find(([key]) => key.endsWith(message.cid));
	const body = { key: `submission/${message.work}`, expires: DUE_CHALLENGE.close, data };
	const envelope = { ...readStatement(stored).envelope, kind: 'ext', body };
	bench.disk.set(key, writeStatement({ envelope, raw: seal(envelope) }));
	restart(bench);
	bench.prove(0, DIFFERENT);
	const effects = [...secondsOf(bench, 24), ...bench.see(LATE - 4), ...bench.see(LATE)];
	assert.deepEqual(of(effects, 'prepare'), []);
	assert.equal(of(effects, 'push')[0]?.cid, message.cid);
});

for (const inMpool of [false, true]) {
	test(`a stored message in the wrong form gives up its nonce ${inMpool ? 'in' : 'outside'} the mpool`, () => {
		const bench = new SubmitBench();
		bench.prove(0, DIFFERENT);
		const wrong = misencoded(bench);
		receiveMessage(bench, wrong);
		restart(bench);
		assert.ok(bench.state.messages.has(wrong.cid), 'the store opens whole');
		bench.prove(0, DIFFERENT);
		const pool = inMpool ? [wrong] : [];
		const effects = [...secondsOf(bench, 24), ...bench.see(LATE - 1, { pool }), ...bench.see(LATE, { pool })];
		assert.deepEqual(of(effects, 'push'), []);
		const [{ work }] = of(effects, 'prepare');
		const prepared = { ...preparedFor({ work }), nextNonce: inMpool ? 1 : 0 };
		const [{ nonce, gas }] = of(bench.give(prepared), 'sign');
		assert.equal(nonce, wrong.signed.message.nonce);
		assert.equal(gas.premium * 4n > wrong.signed.message.gasPremium * 5n, inMpool);
	});
}
