/** Tests a spool session against a scripted worker. */
import assert from 'node:assert/strict';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { actorId, hex32, sectorNumber } from '../../../../../src/domain/ids.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { NativeChecker } from '../../../../../src/io/native/proving/checker.ts';
import type { JobListener, NativeChild, NativeJob } from '../../../../../src/io/native/worker/native-child.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';

test('each resumed sector restarts the reply timeout', async () => {
	const clock = new ManualClock();
	const opened = Promise.withResolvers<JobListener>();
	let killed = false;
	const job: Partial<NativeJob> = {
		send: async () => undefined,
		kill: () => {
			killed = true;
		},
	};
	const child: Partial<NativeChild> = {
		open: async (listener) => {
			opened.resolve(listener);
			return job as NativeJob;
		},
	};
	const sectors = [1, 2, 3].map((number) => ({ number: sectorNumber(number), commR: hex32('11'.repeat(32)) }));
	const of = { proofType: 10, miner: actorId(1000), randomness: hex32(`${'5b'.repeat(31)}1b`), sectors } as const;
	const session = new NativeChecker(child as NativeChild, clock).begin(of, join(tmpdir(), 'no-such-spool'));
	const listener = await opened.promise;
	for (const { number: sector } of sectors) {
		clock.advance(limits.nativeAnswerMs - 1);
		const header = { type: 'checked', job: 1, sector, tag: 0, ok: true, resumed: true };
		listener.frame({ header, body: new Uint8Array() });
	}
	assert.equal(killed, false);
	listener.frame({ header: { type: 'resumed', job: 1, good: 3 }, body: new Uint8Array() });
	assert.deepEqual((await session).resumed, [1, 2, 3]);
});
