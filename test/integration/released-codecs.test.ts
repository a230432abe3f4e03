/** Earlier releases ban a peer whose statement they cannot decode. Their own codecs judge what this release publishes. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { isMisencoded, submissionOf } from '../../src/codec/mesh/submission.ts';
import { resultHash } from '../../src/codec/mesh/work-id.ts';
import { Bitfield } from '../../src/domain/bitfield.ts';
import { DUE_CHALLENGE, seal } from '../support/core.ts';
import { RELEASED_SOURCES } from '../support/released-source.ts';
import { messageOf, of, paramsOf, SubmitBench, secondsOf, sectors, workOf } from '../support/submit-bench.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

/** Every way to skip some of the partition's four sectors. */
const SKIPS = Array.from({ length: 15 }, (_, mask) => Bitfield.of([...sectors].filter((_, bit) => (mask >> bit) & 1)));

for (const { version, skip, extract } of RELEASED_SOURCES) {
	test(`release ${version} and this release accept each other's statements about any skip list`, {
		skip,
	}, async (t) => {
		const folder = temporaryFolder('poster-release-', t);
		const src = extract(folder);
		const modules = ['envelope', 'work-id', 'miner-params'].map((name) => import(join(src, `codec/${name}.ts`)));
		const old = Object.assign({}, ...(await Promise.all(modules)));
		const extensions = [];
		const misencoded = [];
		for (const skipped of SKIPS) {
			const bench = new SubmitBench();
			bench.prove(0, skipped);
			const { effects } = bench.sign(of(bench.see(DUE_CHALLENGE.close - 10), 'prepare')[0]);
			for (const { envelope } of of([...effects, ...secondsOf(bench, 3)], 'publish')) {
				if (envelope.kind === 'ext') extensions.push(skipped);
				// Release 0.1 does not subscribe to extensions.
				if (envelope.kind === 'ext' && version === '0.1') continue;
				assert.equal(old.decodeEnvelope(seal(envelope)).envelope.kind, envelope.kind);
			}
			const params = paramsOf(0, { skipped });
			assert.equal(old.resultHash(params.proof, skipped), resultHash(params.proof, skipped));
			const { signed } = messageOf(bench, params, old.encodeMinerCall({ kind: 'submit-post', params }));
			if (isMisencoded(submissionOf(workOf(0).id, signed))) misencoded.push(skipped);
		}
		assert.ok(misencoded.length > 0);
		assert.deepEqual(extensions, misencoded, 'only the lists that the release encodes wrongly need an extension');
	});
}
