/** The chain reads before a message is signed and after it lands. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { secpAddress } from '../../../../../src/codec/chain/address.ts';
import type { Event, EventOf } from '../../../../../src/core/api.ts';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import type { TipSetKey } from '../../../../../src/domain/chain/chain.ts';
import type { Message, SignedMessage } from '../../../../../src/domain/chain/message.ts';
import { PosterError } from '../../../../../src/domain/errors.ts';
import { attoFil, cidText, epoch, hex32 } from '../../../../../src/domain/ids.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { Submitter } from '../../../../../src/node/proving/chain/submitter.ts';
import type { Chain } from '../../../../../src/ports/chain.ts';
import { memoryLog } from '../../../../support/memory-log.ts';
import { fakeManifest, workOf } from '../../../../support/work-items.ts';
import { recording } from '../../../../vectors/lotus-rpc.ts';

const BASE_FEE = 150n;
const SENDER = secpAddress(new Uint8Array(65));
const work = workOf(fakeManifest(1, 2));
const key = (name: string): TipSetKey => [cidText(name)] as unknown as TipSetKey;
const PARENT = key('parent');
const HEAD = key('head');
const INCLUDED = key('included');

/** A chain in which the partition is in PostSubmissions of these tipsets only. */
async function look(
	postedAt: readonly TipSetKey[],
	ask: (submitter: Submitter) => Promise<void>,
	change: Partial<Chain> = {},
): Promise<Event> {
	const chain: Partial<Chain> = {
		head: async () => ({ key: HEAD, parents: PARENT, height: epoch(work.close + 3), parentBaseFee: BASE_FEE }),
		deadlines: (_miner, at) => {
			const postSubmissions = postedAt.includes(at) ? Bitfield.of([work.partition]) : Bitfield.empty;
			return Promise.resolve(Array.from({ length: 48 }, () => ({ postSubmissions }) as never));
		},
		searchMessage: async () => ({ message: cidText('m'), height: epoch(work.open + 5), exitCode: 0, tipSet: INCLUDED }),
		postRandomness: () => Promise.resolve(work.randomness),
		commitRandomness: () => Promise.resolve(hex32('00'.repeat(32))),
		estimateGas: (message) => Promise.resolve(message),
		tipSetByHeight: () => Promise.reject(new PosterError('chain-timeout', 'no answer')),
		includedProofs: () => Promise.resolve([]),
		pending: () => Promise.resolve([]),
		nextNonce: () => Promise.resolve(7),
		...change,
	};
	const events: Event[] = [];
	const submitter = new Submitter(
		{ chain: chain as Chain, wallet: undefined, log: memoryLog() },
		{
			sender: () => SENDER,
			isOptimistic: ({ partition }) => partition === work.partition,
			maxFee: attoFil(1n),
			enqueue: (event) => void events.push(event),
		},
	);
	await ask(submitter);
	return events.at(-1) as Event;
}

const search = (submitter: Submitter) => submitter.search({ type: 'search', cid: cidText('m'), work });

test("PostSubmissions is read at the message's tipset, because the actor clears it at the close", async () => {
	assert.equal((await look([INCLUDED], search)).posted, true);
	assert.equal((await look([HEAD], search)).posted, false);
});

test('the exit code decides for a message that lands in the last epoch', async () => {
	for (const exitCode of [0, 16]) {
		const lookup = { message: cidText('m'), height: work.close, exitCode, tipSet: INCLUDED } as never;
		const searched = await look([], search, { searchMessage: () => Promise.resolve(lookup) });
		assert.equal((searched as EventOf<'searched'>).posted, exitCode === 0);
	}
});

const PREPARE = {
	type: 'prepare',
	work,
	proof: new Uint8Array(192),
	skipped: Bitfield.empty,
	gasLimit: limits.postGas,
	readsPool: true,
} as const;

/** Prepares the messages one after the other. */
const preparing = (effects) => async (submitter: Submitter) => {
	for (const effect of effects) await submitter.prepare(effect);
};

test('prepare checks PostSubmissions at the head and its parent', async () => {
	for (const [at, posted] of [
		[[HEAD], true],
		[[PARENT], true],
		[[INCLUDED], false],
	] as const) {
		const prepared = (await look(at, preparing([PREPARE]))) as EventOf<'prepared'>;
		assert.equal(prepared.posted, posted);
	}
});

test('a message that arrives between the nonce and mpool reads keeps its nonce', async () => {
	const message = { to: SENDER, from: SENDER, nonce: 7, value: 0n, method: 0, params: new Uint8Array() };
	const gas = { version: 0, gasLimit: 1, gasFeeCap: 1n, gasPremium: 1n };
	const signed = { message: { ...message, ...gas }, signatureType: 1, signature: new Uint8Array(65) } as SignedMessage;
	let asked = 0;
	const prepared = (await look([], preparing([PREPARE]), {
		nextNonce: async () => (asked++ === 0 ? 7 : 8),
		pending: async () => (asked++ === 0 ? [] : [signed]),
	})) as EventOf<'prepared'>;
	assert.deepEqual([prepared.pool.map((waiting) => waiting.signed), prepared.nextNonce], [[signed], 8]);
});

test('prepare succeeds when the mpool is unreadable', async () => {
	const pending = (): Promise<never> => Promise.reject(new PosterError('chain-timeout', 'no answer', { advice: '' }));
	const prepared = (await look([], preparing([PREPARE]), { pending })) as EventOf<'prepared'>;
	assert.deepEqual(prepared.pool, []);
});

test('a gas estimation timeout falls back to the previous estimate plus a margin', async () => {
	const gas = { gasLimit: 40e6, gasFeeCap: attoFil(300n), gasPremium: attoFil(100n) };
	const answers = async (count: number): Promise<Event> => {
		let left = count;
		const estimateGas = async (message: Message): Promise<Message> => {
			if (left-- > 0) return { ...message, ...gas };
			throw new PosterError('chain-timeout', 'no answer', { advice: '' });
		};
		return look([], preparing([PREPARE, PREPARE]), { estimateGas });
	};
	assert.deepEqual(((await answers(1)) as EventOf<'prepared'>).gas, {
		limit: 50e6,
		feeCap: 2n * BASE_FEE + 100n,
		premium: 100n,
	});
	assert.equal(((await answers(0)) as EventOf<'prepared'>).gas.limit, PREPARE.gasLimit);
});

test("only the actor's refusal of an estimate, or a need for too much gas, stops the message", async () => {
	const outcome = async (message: string) => {
		const estimateGas = () => Promise.reject(new PosterError('chain-rpc', message));
		const event = await look([], preparing([PREPARE]), { estimateGas });
		return event.isPredicted ? 'predicted' : (event.actor?.exit ?? event.type);
	};
	const expected = {
		[recording('228').response.error.message]: 16,
		// Venus and Forest.
		'estimating gas used: message execution failed: exit ErrForbidden(18), reason: ': 18,
		'message execution failed: exit code: 16, reason: ': 16,
		'call ran out of gas': 'prepare-failed',
		'message execution failed (exit=[SysErrFatal(10)], vm error=[00: f01000 (method 5) -- missing block (10)])':
			'predicted',
		'gas estimation failed: CallWithGas failed: failed to load state tree': 'predicted',
	};
	for (const [text, wanted] of Object.entries(expected)) assert.equal(await outcome(text), wanted, text);
});

test('a recovering or skipping partition does not reuse or replace the estimate of a plain one', async () => {
	const recovering = { ...PREPARE, gasLimit: 160e6, work: { ...work, partition: work.partition + 1 } };
	const after = (effects, gasLimits: number[]) =>
		look([], preparing(effects), {
			estimateGas: async (message) => {
				if (gasLimits.length === 0) throw new PosterError('chain-timeout', 'no answer');
				return { ...message, gasLimit: gasLimits.shift() };
			},
		});
	// The plain estimate is 4 M above the model, with its margin.
	assert.equal((await after([PREPARE, recovering], [24e6])).gas.limit, 164e6);
	assert.equal((await after([PREPARE, recovering, PREPARE], [24e6, 145e6])).gas.limit, 30e6);
	const skipping = { ...PREPARE, gasLimit: 53e6, skipped: Bitfield.of([1]) };
	assert.partialDeepStrictEqual(await after([PREPARE, skipping], [24e6]), { gas: { limit: 57e6 }, isPredicted: true });
	assert.equal((await after([PREPARE, skipping, PREPARE], [24e6, 48e6])).gas.limit, 30e6);
});

test('the fee of a landed message has the base fee, the overestimation burn and the tip', async () => {
	const message = { gasLimit: 1_250, gasFeeCap: 107n, gasPremium: 10n };
	const { fee } = await look([], (submitter) => submitter.search({ type: 'search', cid: 'm', work, message }), {
		searchMessage: async () => ({ message: 'm', height: 50, exitCode: 0, gasUsed: 1_000, tipSet: INCLUDED }),
		tipSetByHeight: async (height) => ({ parentBaseFee: height === 49 ? 100n : 1n }),
	});
	assert.equal(fee, 100n * (1_000n + 37n) + 7n * 1_250n);
});

test('a message that could not be prepared is logged with its reason', async () => {
	const log = memoryLog();
	const failure = new PosterError('chain-timeout', 'GasEstimateMessageGas did not answer');
	const chain: Partial<Chain> = { head: () => Promise.reject(failure) };
	const events: Event[] = [];
	const submitter = new Submitter(
		{ chain: chain as Chain, wallet: undefined, log },
		{ sender: () => 'f1sender', maxFee: attoFil(1n), enqueue: (event) => void events.push(event) },
	);
	await submitter.prepare(PREPARE);
	assert.partialDeepStrictEqual(events[0], { type: 'prepare-failed', refused: false });
	assert.partialDeepStrictEqual(log.entries[0], { level: 'warn', facts: { code: 'chain-timeout' } });
});

test('a push that keeps failing is logged when that begins and ends', async () => {
	const log = memoryLog();
	let attempts = 0;
	const push = async () => ++attempts > 3 || Promise.reject(new PosterError('chain-rpc', 'not enough funds'));
	const submitter = new Submitter({ chain: { push }, log }, { enqueue: () => undefined });
	while (attempts < 5) await submitter.push({ signed: { message: { to: 'f01000' } } });
	assert.equal(log.entries.map(({ level }) => level).join(), 'warn,debug,debug,info');
});

test('losing a race against another submitter is no warning', async () => {
	for (const [step, code, text] of [
		['push', 'chain-outbid', 'replace by fee has too low GasPremium'],
		['push', 'chain-rpc', 'minimum expected nonce is 2, got 1: message nonce too low'],
		['push', 'chain-rpc', 'Message sequence too low'],
		['prepare', 'chain-rpc', '00: f01000 (method 5) -- partition already proven: BitField { ranges: [0..1] } (16)'],
	]) {
		const log = memoryLog();
		const events = [];
		const fail = () => Promise.reject(new PosterError(code, text));
		const submitter = new Submitter({ chain: { push: fail, head: fail }, log }, { enqueue: (e) => events.push(e) });
		await submitter[step]({ ...PREPARE, signed: { message: { to: 'f01000' } } });
		assert.equal(log.entries.map(({ level }) => level).join(), 'debug', text);
		assert.equal(events[0].detail, text, 'the core still counts the refusal');
	}
});
