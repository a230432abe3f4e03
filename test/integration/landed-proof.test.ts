/** `evaluate` must judge the proofs of a real Lotus as that Lotus did. Only the tipsets around each message are synthetic. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { bitfieldFromJson } from '../../src/codec/chain/rle-plus.ts';
import { LotusChain } from '../../src/io/chain/lotus-chain.ts';
import { NativeVerifier } from '../../src/io/native/proving/verifier.ts';
import { checkLandedProof } from '../../src/node/setup/evaluation/landed-proof.ts';
import { dispatch, jsonServer } from '../support/fakes/json-server.ts';
import { recordedResult } from '../support/lotus-replay.ts';
import { memoryMetrics } from '../support/memory-metrics.ts';
import { nativeChild } from '../support/native-fixtures.ts';
import { silentLog } from '../support/silent-log.ts';
import { systemClock } from '../support/system-clock.ts';
import { recording } from '../vectors/lotus-rpc.ts';

const KEYS = join(import.meta.dirname, '../vectors/native/params');
const verifier = new NativeVerifier(await nativeChild('verify', '--params', KEYS, '--test-params'));
after(() => verifier.close());

/** The recordings of a challenge, of its deadline's partitions and of the miner's sectors. */
const PLAIN = { challenge: '217', partitions: '011', sectors: '016' };
const RECOVERING = { challenge: '249', partitions: '187', sectors: '016' };
const OTHER_CHAIN = { challenge: '308', partitions: '010', sectors: '307' };

const noReceipt = () => Promise.reject(new Error('Failed to get parent receipt'));

async function judge(t, state, sent, receipt) {
	const { Challenge, Deadline, SeedB64 } = recording(state.challenge);
	const [param] = recording(sent).request.params;
	const open = Challenge + 20;
	// All tipsets have one recorded key, so the state is that of the height that was asked for last.
	let height = open + 70;
	const tipSet = () => ({ ...recordedResult('000'), Height: height });
	const [unposted, posted] = recordedResult('238');
	const methods = {
		ChainHead: () => tipSet(),
		ChainGetTipSetByHeight: (wanted, _at) => {
			height = wanted;
			return tipSet();
		},
		StateMinerProvingDeadline: (_miner, _at) => ({
			...recordedResult('239'),
			CurrentEpoch: height,
			Index: Deadline + 1,
			Open: open + 60,
			Close: open + 120,
		}),
		StateMinerDeadlines: (_miner, _at) =>
			Array.from({ length: 48 }, (_, i) => (i === Deadline && height >= open + 7 ? posted : unposted)),
		ChainGetMessagesInTipset: (_at) => [{ Cid: recordedResult('237').Message, Message: param.Message ?? param }],
		StateSearchMsg: (_from, _cid, _limit, _replaced) => receipt(),
		StateMinerInfo: (_miner, _at) => recordedResult('026'),
		StateMinerPartitions: (_miner, _deadline, _at) => recordedResult(state.partitions),
		StateMinerSectors: (_miner, wanted, _at) =>
			recordedResult(state.sectors).filter(({ SectorNumber }) => bitfieldFromJson(wanted).has(SectorNumber)),
		StateGetRandomnessFromBeacon: (tag, epoch, entropy, _at) => {
			assert.deepEqual([tag, epoch, entropy], recording('052').request.params.slice(0, 3).with(1, Challenge));
			return SeedB64;
		},
	};
	const server = await jsonServer((call) => dispatch('Filecoin', methods, call));
	t.after(server.close);
	const ports = { clock: systemClock, log: silentLog, metrics: memoryMetrics() };
	const chain = new LotusChain(ports, { endpoints: [{ url: server.url }] });
	t.after(() => chain.close());
	const { status, facts } = await checkLandedProof(chain, verifier, 1001);
	assert.partialDeepStrictEqual(facts, { deadline: Deadline, epoch: open + 7, sectors: 2 });
	return status;
}

for (const [what, state, sent, status, receipt = () => recordedResult('237')] of [
	['survived its dispute', PLAIN, '232', 'passed'],
	['recovered faulty sectors', RECOVERING, '250', 'passed'],
	['landed on another chain', OTHER_CHAIN, '310', 'passed'],
	['was tampered with', PLAIN, '229', 'failed'],
	['is valid, but has further bytes', PLAIN, '226', 'failed'],
	['answers other challenges', RECOVERING, '245', 'failed'],
	['is one byte short', RECOVERING, '247', 'failed'],
	['is older than the snapshot', PLAIN, '232', 'passed', noReceipt],
	['was tampered with, and may have been refused', PLAIN, '229', 'not-run', noReceipt],
] as const) {
	test(`a recorded proof that ${what} is shown as ${status}`, async (t) => {
		const search = t.mock.fn(receipt);
		assert.equal(await judge(t, state, sent, search), status);
		// A hosted endpoint may take long to refuse the search.
		assert.equal(search.mock.callCount() === 0, status === 'passed');
	});
}
