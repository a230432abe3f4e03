/** When a message that landed counts as done. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { epoch } from '../../../../../src/domain/ids.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { decided } from '../../../../support/claim-bench.ts';
import { NOW, of, signedOnce } from '../../../../support/submit-bench.ts';

test('an included message is looked up at every head until the state shows its partition as posted', () => {
	const { bench, submission } = signedOnce();
	const { cid } = submission;
	const lookup = { message: cid, exitCode: 0, height: epoch(NOW + 1), tipSet: [], gasUsed: 0 };
	const last = NOW + 2 * limits.confirmationEpochs;
	for (let at = NOW + 2; at <= last; at++) {
		assert.equal(of(bench.see(at, { nonce: 1 }), 'search').length, 1, `at ${at}`);
		const told = bench.give({ type: 'searched', cid, epoch: epoch(at), lookup, posted: at === last });
		const reasons = [...decided(told, 'included'), ...decided(told, 'done')].map(({ reason }) => reason);
		assert.deepEqual(reasons, at === NOW + 2 ? ['not-posted'] : at === last ? ['confirmed'] : [], `at ${at}`);
	}
});
