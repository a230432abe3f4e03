/** What anti-entropy pulls, and from whom. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Statement } from '../../../../src/codec/mesh/envelope.ts';
import { type Digest, decodePull, encodePull, type Pull } from '../../../../src/codec/mesh/sync.ts';
import type { Effect, EffectOf, Event } from '../../../../src/core/api.ts';
import { createState, type State, step } from '../../../../src/core/poster.ts';
import { resultsOf } from '../../../../src/core/proofs/index.ts';
import { SYNC_TIMEOUT_MS } from '../../../../src/core/sync/anti-entropy.ts';
import { buildDigest } from '../../../../src/core/sync/digest.ts';
import { buildPull } from '../../../../src/core/sync/pull.ts';
import { Bitfield } from '../../../../src/domain/bitfield.ts';
import { actorId, deadlineIndex, type Hex32, hex32 } from '../../../../src/domain/ids.ts';
import { limits } from '../../../../src/domain/limits.ts';
import { Story } from '../../../stories/story.ts';
import { ClaimBench, itemOf } from '../../../support/claim-bench.ts';
import { CoreBench, DUE_CHALLENGE, MINER } from '../../../support/core.ts';
import { dueOf, of } from '../../../support/submit-bench.ts';
import { showChain } from '../events.ts';

/** Alpha has an announcement, a result and a message. A fresh node syncs with it. */
function bench(keys: 'as-all' | null) {
	const story = new Story();
	story.tell(`
		mesh alpha=chain+submitter store=storage/all p1=prover boot=bootstrap
		chain full
		await push reason=signed by=alpha
		run 4`);
	const alpha = story.world.named('alpha');
	const { config } = story.world.named('boot');
	assert.ok(alpha.state !== null);
	const state = createState(keys === null ? { ...config, keys } : config, []);
	let now = 1_000;
	const begun: EffectOf<'sync'>[] = [];
	const give = (event: Event): readonly Effect[] => {
		const { after } = step(state, event, now);
		begun.push(...of(after, 'sync'));
		return after;
	};
	/** The next exchange with alpha; null when nothing is pulled. */
	const exchange = (full: boolean): Pull | null => {
		const [asked] = of(give({ type: 'sync-answered', peer: alpha.id, digest: buildDigest(alpha.state) }), 'pull');
		if (asked === undefined) return null;
		for (const { envelope, raw } of answerOf(alpha.state, asked.pull)) {
			give({ type: 'statement', envelope, raw: raw ?? alpha.seal(envelope), relay: alpha.id, ageMs: 0 });
		}
		give({ type: 'pulled', peer: alpha.id, ok: true, more: full });
		return asked.pull;
	};
	const wait = (ms: number): void => {
		now += ms;
		give({ type: 'tick' });
	};
	give({ type: 'connected', peer: alpha.id });
	return { state, begun, exchange, wait };
}

function answerOf(state: State, pull: Pull): readonly Statement[] {
	const answer = step(state, { type: 'pull-asked', request: 1, peer: state.config.self, pull }, state.now).after.find(
		({ type }) => type === 'answer-pull',
	) as EffectOf<'answer-pull'>;
	return answer.statements.map(({ statement }) => statement);
}

test('a node that cannot verify does not keep pulling results and messages', () => {
	const { exchange, wait } = bench(null);
	const first = exchange(false);
	assert.ok((first?.challenges.length ?? 0) > 0);
	wait(limits.syncMs);
	assert.deepEqual(exchange(false)?.challenges ?? [], []);
});

test('statements awaiting validation are listed as known', () => {
	const { exchange, wait, state } = bench('as-all');
	exchange(false);
	const [message] = state.messages.values();
	assert.notEqual(message.proofCheck, 'passed');
	wait(limits.syncMs);
	const [challenge] = exchange(false)?.challenges ?? [];
	assert.deepEqual(challenge?.submissions, [message?.shortHash]);
	assert.equal(challenge?.results.length, 1);
});

test('a pull whose truncated answer added nothing is not repeated at once', () => {
	const { exchange, wait, begun } = bench('as-all');
	assert.notEqual(exchange(true), null);
	// The first truncated answer added statements, and the second added none.
	assert.notEqual(exchange(true), null);
	const before = begun.length;
	assert.equal(exchange(true), null);
	wait(limits.tickMs);
	assert.equal(begun.length, before, 'it waits');
	wait(limits.syncMs);
	assert.equal(begun.length, before + 1, 'until the next round');
});

/** A node with too many results and holdings to list in one pull. */
function crowded(): { readonly bench: CoreBench; readonly theirs: Digest } {
	const bench = new CoreBench({ self: ['chain'], other: ['chain'] });
	const challenges = Array.from({ length: 48 }, (_, i) => ({
		challenge: { ...DUE_CHALLENGE, deadline: deadlineIndex(i) },
		due: Array.from({ length: 256 }, (_, partition) => dueOf(partition)),
		posted: null,
	}));
	showChain(bench, 165, challenges);
	for (const work of bench.state.partitions.values()) {
		Object.assign(resultsOf(bench.state, work), {
			best: { hash: work.item.id, result: { skipped: Bitfield.empty } },
			acknowledged: true,
		});
	}
	for (let i = 0; i < limits.pullHoldings; i++) {
		const envelope = { from: bench.id('other'), incarnation: 1, sequence: i, body: { miner: actorId(i) } };
		bench.state.holdings.statements.set(`${envelope.from}/${i}`, { envelope } as never);
	}
	const zero = hex32('00'.repeat(32));
	const digest = buildDigest(bench.state);
	const differs = { announcements: zero, results: zero, submissions: zero, refusals: zero };
	return {
		bench,
		theirs: { ...digest, holdings: zero, challenges: digest.challenges.map(({ key }) => ({ key, ...differs })) },
	};
}

test('an oversized pull is truncated, starting at a different challenge each time', () => {
	const { bench, theirs } = crowded();
	const peer = bench.id('other');
	const named = new Set<string>();
	let rounds = 0;
	for (; named.size < theirs.challenges.length; rounds++) {
		assert.ok(rounds < 20, `${named.size} challenges were asked about`);
		const effects = [...bench.give({ type: 'connected', peer }), ...bench.second()];
		for (const effect of effects) {
			if (effect.type === 'sync') {
				const [pull] = bench
					.give({ type: 'sync-answered', peer, digest: theirs })
					.flatMap((answer) => (answer.type === 'pull' ? [answer.pull] : []));
				if (pull === undefined) continue;
				assert.ok(encodePull(pull).length <= limits.pullBytes);
				for (const { key } of pull.challenges) named.add(key);
				effects.push(...bench.give({ type: 'pulled', peer, ok: true, more: false }));
				assert.equal(bench.state.catchUp.completed, 0, 'what was left out is not in sync');
			}
		}
	}
	assert.ok(rounds > 1);
});

test('a node learns more holdings than one pull can list, and is sent none that it has', () => {
	const [full, empty] = [0, 1].map(() => new CoreBench({ self: ['prover'], store: ['storage'] }));
	const miners = Array.from({ length: 2 * limits.pullHoldings }, (_, i) => ({ miner: actorId(1000 + i) }));
	const roster = { ...full.state.roster.roster, version: 2, miners };
	for (const bench of [full, empty]) bench.give({ type: 'roster', roster, hash: hex32('12'.repeat(32)) });
	const from = full.id('store');
	for (const { miner } of miners) {
		const envelope = { from, incarnation: 1, sequence: miner, kind: 'hold', body: { miner, sectors: Bitfield.empty } };
		full.state.holdings.statements.set(`${from}/${miner}`, { envelope, raw: new Uint8Array(150) });
	}
	const known = empty.state.holdings.statements;
	for (let round = 0; known.size < miners.length; round++) {
		assert.ok(round < 20, `${known.size} are known`);
		empty.state.now += limits.syncMs;
		const pull = decodePull(encodePull(buildPull(empty.state, buildDigest(full.state))));
		for (const statement of answerOf(full.state, pull)) {
			const key = `${from}/${statement.envelope.body.miner}`;
			assert.ok(!known.has(key));
			known.set(key, statement);
		}
	}
	known.delete(`${from}/${MINER}`);
	empty.receive('store', { kind: 'hold', body: { miner: MINER, sectors: Bitfield.of([1]) } }, 100);
	assert.equal(known.size, miners.length, 'the table takes a further statement');
});

test('unconfirmed challenges do not displace confirmed ones from the digest', () => {
	const bench = new ClaimBench({ others: 1 });
	const randomness = (of: number): Hex32 => hex32(`${of.toString(16).padStart(62, '0')}1b`);
	const agreed = Array.from({ length: 8 }, (_, i) => itemOf(0, { randomness: randomness(i) }));
	for (const item of agreed) bench.announce(item);
	for (let i = 0; i <= limits.openChallenges; i++) {
		const challenge = { ...DUE_CHALLENGE, randomness: randomness(100 + i) };
		bench.receive('a', { kind: 'ann', body: { challenge, items: [dueOf(0)] } }, 165);
	}
	const listed = buildDigest(bench.state).challenges.map(({ key }) => key);
	assert.equal(listed.length, limits.openChallenges);
	assert.ok(agreed.every(({ key }) => listed.includes(key)));
});

test('an exchange continues immediately after each answer, without running the rules', () => {
	const { bench, theirs } = crowded();
	const peer = bench.id('other');
	bench.give({ type: 'connected', peer });
	bench.second();
	bench.give({ type: 'sync-answered', peer, digest: theirs });
	const { decidedAt } = bench.state;
	bench.now++;
	const next = bench.give({ type: 'pulled', peer, ok: true, more: true });
	assert.deepEqual(
		next.map(({ type }) => type),
		['sync'],
	);
	assert.equal(bench.state.decidedAt, decidedAt);
});

test('a peer that advertises new data and never answers cannot monopolize sync', () => {
	const bench = new CoreBench({ self: ['prover'], honest: ['prover'], other: ['prover'], silent: ['prover'] });
	const silent = bench.id('silent');
	for (const name of ['silent', 'honest', 'other']) bench.give({ type: 'connected', peer: bench.id(name) });
	const begun = new Map<string, number>();
	const open: { readonly event: Event; readonly due: number }[] = [];
	const keep = (effects: readonly Effect[]): void => {
		for (const effect of effects) {
			if (effect.type !== 'sync' && effect.type !== 'pull') continue;
			const { peer } = effect;
			begun.set(peer, (begun.get(peer) ?? 0) + 1);
			const digest = peer === silent ? null : buildDigest(bench.state);
			const answer: Event =
				effect.type === 'sync'
					? { type: 'sync-answered', peer, digest }
					: { type: 'pulled', peer, ok: peer !== silent, more: false };
			// Every call to the silent peer times out.
			open.push({ event: answer, due: bench.now + (peer === silent ? SYNC_TIMEOUT_MS : 0) });
		}
	};
	const newer = { node: bench.id('honest'), incarnation: 9_999, sequence: 1 };
	const SECONDS = 600;
	for (let second = 0; second < SECONDS; second++) {
		keep(bench.second());
		if (second % 5 === 0) {
			const digest = { ...buildDigest(bench.state), records: [newer] };
			keep(bench.give({ type: 'sync-asked', request: second, peer: silent, digest }));
		}
		for (let i = 0; i < open.length; i++) {
			const answer = open[i];
			if (answer === undefined || answer.due > bench.now) continue;
			open.splice(i--, 1);
			keep(bench.give(answer.event));
		}
	}
	for (const name of ['honest', 'other']) {
		// Without it, each of the others would be asked every two rounds.
		const least = (SECONDS * 1_000) / limits.syncMs / 4;
		assert.ok((begun.get(bench.id(name)) ?? 0) >= least, `${name} was asked ${begun.get(bench.id(name)) ?? 0} times`);
	}
	assert.ok((begun.get(silent) ?? 0) > 0, 'it may be busy only: it is asked again');
});

test('the wanted peer with the oldest exchange is asked first', () => {
	const bench = new CoreBench({ self: ['prover'], a: ['prover'], b: ['prover'], c: ['prover'] });
	const names = ['a', 'b', 'c'];
	const asked: string[] = [];
	const keep = (effects: readonly Effect[]): void => {
		for (const effect of effects) if (effect.type === 'sync' || effect.type === 'pull') asked.push(effect.peer);
	};
	for (const name of names) keep(bench.give({ type: 'connected', peer: bench.id(name) }));
	for (let i = 0; i < 12; i++) {
		const peer = asked.at(-1);
		const pulled = bench.state.sync.active?.stage === 'pull';
		if (peer !== undefined && bench.state.sync.active !== null) {
			if (pulled) keep(bench.give({ type: 'pulled', peer: peer as never, ok: true, more: false }));
			else keep(bench.give({ type: 'sync-answered', peer: peer as never, digest: buildDigest(bench.state) }));
		}
		for (const [n, name] of names.entries()) {
			const digest = { ...buildDigest(bench.state), records: [{ node: bench.id('a'), incarnation: 9, sequence: i }] };
			keep(bench.give({ type: 'sync-asked', request: i * 3 + n, peer: bench.id(name), digest }));
		}
		keep(bench.second());
	}
	for (const name of names) {
		const times = asked.filter((id) => id === bench.id(name)).length;
		assert.ok(times >= 3, `${name} was asked ${times} of ${asked.length} times`);
	}
});
