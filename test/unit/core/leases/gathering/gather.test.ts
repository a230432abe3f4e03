/** How a gather handles slow and stalled streams. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodePages } from '../../../../../src/codec/mesh/holdings-page.ts';
import { workItem } from '../../../../../src/codec/mesh/work-id.ts';
import type { Effect, SectorFault } from '../../../../../src/core/api.ts';
import { GATHER_HOLDER_MS } from '../../../../../src/core/leases/gathering/skip-sectors.ts';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import { epoch, hex32, partitionIndex, sectorNumber, workIdOf } from '../../../../../src/domain/ids.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { CoreBench, DUE_CHALLENGE as challenge, idleRecord, MINER } from '../../../../support/core.ts';
import { receiveResult, resultOf, showChain, showView } from '../../events.ts';

const due = { partition: partitionIndex(0), sectorCount: 4, sectorRoot: hex32('33'.repeat(32)) };
const work = workItem('corenet', challenge, due);
const LATE = challenge.close - limits.marginEpochs;
/** Half of the safety margin: 4 epochs of 30 s. */
const IN_LINE_MS = (limits.marginEpochs * 30_000) / 2;

/** The latest start has come: one holder has delivered its two sectors, the other one is asked for 3 and 4. */
function halfGathered(quick: readonly number[] = [1, 2]): CoreBench {
	const bench = new CoreBench({ self: ['prover', 'chain'], quick: ['storage'], slow: ['storage'] });
	for (let i = 0; i < 24; i++) bench.second();
	showChain(bench, LATE, [{ challenge, due: [due], posted: null }]);
	for (const [name, sectors] of Object.entries({ quick, slow: [3, 4] })) {
		bench.receive(name, { kind: 'hold', body: { miner: MINER, sectors: Bitfield.of(sectors) } }, LATE);
		bench.give({ type: 'connected', peer: bench.id(name) });
	}
	bench.give({ type: 'manifest-held', root: due.sectorRoot, sectors: Bitfield.of([1, 2, 3, 4]) });
	for (let i = 0; i < 4; i++) bench.second();
	assert.ok(bench.state.jobs.has(work.id), 'it was claimed');
	assert.equal(bench.state.jobs.get(work.id)?.shares.size, 2, 'both are asked');
	bench.give({ type: 'gathered', work: work.id, peer: bench.id('quick'), ok: Bitfield.of([1, 2]), failed: [] });
	bench.give({ type: 'gather-ended', work: work.id, peer: bench.id('quick'), code: null });
	return bench;
}

/** The slow holder sends a batch once or every second. Returns the time until the missing sectors are skipped. */
function msUntilSkip(
	bench: CoreBench,
	ok: readonly number[],
	failed: readonly SectorFault[] = [],
	again = false,
): number {
	const from = bench.now;
	const isSkip = (effect: Effect): boolean => effect.type === 'decision' && effect.decision.name === 'skip';
	const bring = (): readonly Effect[] =>
		bench.give({ type: 'gathered', work: work.id, peer: bench.id('slow'), ok: Bitfield.of(ok), failed });
	let effects = [...bring()];
	while (bench.now - from <= 2 * IN_LINE_MS) {
		for (const effect of effects) {
			// The other storage member lacks the sectors.
			if (effect.type === 'gather')
				effects.push(...bench.give({ type: 'gather-ended', work: work.id, peer: bench.id('quick'), code: null }));
		}
		if (effects.some(isSkip)) return bench.now - from;
		effects = [...(again ? bring() : []), ...bench.second()];
	}
	return Number.POSITIVE_INFINITY;
}

/** Expects the queueing allowance, minus the proof time and the time since the latest start. */
function assertInLine(ms: number): void {
	assert.ok(ms >= IN_LINE_MS - 15_000 && ms <= IN_LINE_MS, `after ${ms} ms`);
}

test('a stream that has not started may be queued, so its sectors are not skipped yet', () => {
	assertInLine(msUntilSkip(halfGathered(), []));
});

test('a stream that stops midway is abandoned after the stall timeout', () => {
	const bench = halfGathered();
	const ms = msUntilSkip(bench, [3]);
	assert.ok(ms >= limits.gatherStallMs && ms <= limits.gatherStallMs + 2_000, `after ${ms} ms`);
	assert.deepEqual([...(bench.state.jobs.get(work.id)?.skipped ?? [])], [4]);
});

test('the sectors of a slow but steady holder are also requested from an idle one', () => {
	const bench = halfGathered([1, 2]);
	bench.receive('quick', { kind: 'hold', body: { miner: MINER, sectors: Bitfield.of([1, 2, 3, 4]) } }, LATE);
	const from = bench.now;
	const asked = (): readonly Effect[] => {
		if ((bench.now - from) % (limits.gatherStallMs / 2) === 0) {
			const batch = { ok: Bitfield.empty, failed: [] };
			bench.give({ type: 'gathered', work: work.id, peer: bench.id('slow'), ...batch });
		}
		return bench.second().filter(({ type }) => type === 'gather');
	};
	let effects = asked();
	while (effects.length === 0 && bench.now - from < 2 * limits.gatherShareMs) effects = asked();
	const [share] = effects.flatMap((effect) => (effect.type === 'gather' ? effect.shares : []));
	assert.deepEqual([share?.peer, [...(share?.sectors ?? [])]], [bench.id('quick'), [3, 4]]);
	assert.ok(bench.now - from >= limits.gatherShareMs - 5_000, `after ${bench.now - from} ms`);
});

test('a holder whose stream breaks off after a sector is asked for the rest at once', () => {
	const bench = halfGathered();
	const peer = bench.id('slow');
	const effects = [
		...bench.give({ type: 'gathered', work: work.id, peer, ok: Bitfield.of([3]), failed: [] }),
		...bench.give({ type: 'gather-ended', work: work.id, peer, code: 'stream-reset' }),
	];
	const asked = effects.flatMap((effect) => (effect.type === 'gather' ? effect.shares : []));
	assert.deepEqual(
		asked.map((share) => [share.peer, [...share.sectors]]),
		[[peer, [4]]],
	);
});

test('a stream counts as started only after a sector arrives, not after an error', () => {
	assertInLine(msUntilSkip(halfGathered(), [], [{ sector: sectorNumber(3), code: 'unavailable' }]));
});

test('a holder that has not connected yet is waited for, even if a connected one refuses', () => {
	const bench = halfGathered([1, 2, 3]);
	const job = bench.state.jobs.get(work.id);
	assert.ok(job !== undefined);
	Object.assign(job, { startedAt: bench.now });
	const refuse = {
		type: 'gathered',
		work: work.id,
		ok: Bitfield.empty,
		failed: [{ sector: sectorNumber(3), code: 'unavailable' }],
	} as const;
	const peer = bench.id('slow');
	bench.give({ type: 'disconnected', peer, cause: 'closed' });
	const effects = [...bench.give({ type: 'gather-ended', work: work.id, peer, code: 'stream-reset' })];
	while (job.phase === 'gather' && bench.state.jobs.has(work.id)) {
		for (const effect of effects.splice(0)) {
			if (effect.type !== 'gather') continue;
			for (const share of effect.shares) {
				effects.push(...bench.give({ ...refuse, peer: share.peer }));
				effects.push(...bench.give({ type: 'gather-ended', work: work.id, peer: share.peer, code: null }));
			}
		}
		effects.push(...bench.second());
	}
	assert.ok((job.gatheredAt ?? 0) >= job.startedAt + GATHER_HOLDER_MS);
});

test('a gather is released when a reorg replaces its challenge', () => {
	const bench = halfGathered();
	const other = { ...challenge, randomness: hex32(`${'44'.repeat(31)}04`) };
	const effects = [...showView(bench, LATE, [{ challenge: other, due: [due], posted: null }]), ...bench.second()];
	assert.equal(bench.state.jobs.has(work.id), false);
	assert.ok(effects.some((effect) => effect.type === 'decision' && effect.decision.reason === 'not-due'));
});

test('a node with a cloned key skips no sectors', () => {
	const bench = halfGathered();
	bench.state.catchUp.completed = 1;
	const { incarnation, sequence } = bench.state.identity;
	const said = { network: 'corenet', from: bench.id('self'), incarnation, sequence: sequence + 5, epoch: epoch(LATE) };
	const envelope = { ...said, kind: 'rec', body: idleRecord() } as const;
	bench.give({ type: 'statement', envelope, raw: new Uint8Array(1), relay: bench.id('slow'), ageMs: 0 });
	assert.equal(msUntilSkip(bench, [3]), Number.POSITIVE_INFINITY);
	assert.ok(!bench.state.jobs.has(work.id), 'its lease is free for others');
});

test('the spool is pinned until the job ends', () => {
	const bench = halfGathered();
	for (const slot of bench.state.slots.names) bench.state.slots.busy.set(slot, workIdOf('77'.repeat(32)));
	const peer = bench.id('slow');
	const effects = [...bench.give({ type: 'gathered', work: work.id, peer, ok: Bitfield.of([3, 4]), failed: [] })];
	effects.push(...bench.second());
	const stops = (some: readonly Effect[]): readonly unknown[] =>
		some.flatMap((effect) => (effect.type === 'gather-stop' ? [{ keep: effect.keep, ready: effect.ready }] : []));
	assert.equal(bench.state.jobs.get(work.id)?.phase, 'ready');
	assert.deepEqual(stops(effects), [{ keep: true, ready: true }]);
	assert.deepEqual(stops(bench.give({ type: 'stopping' })), [{ keep: true, ready: undefined }]);
});

/** Nine holders of the same four sectors, all of them connected. */
function nineHolders(): CoreBench {
	const names = [...'bcdefghij'];
	const bench = new CoreBench({
		self: ['prover', 'chain'],
		...Object.fromEntries(names.map((name) => [name, ['storage'] as const])),
	});
	for (let i = 0; i < 24; i++) bench.second();
	bench.give({ type: 'head', epoch: epoch(challenge.challenge + 1) });
	for (const [i, name] of names.entries()) {
		const sectors = Bitfield.of(i < limits.gatherPeers ? [i] : [0, i]);
		bench.receive(name, { kind: 'hold', body: { miner: MINER, sectors } }, challenge.challenge + 1);
		bench.give({ type: 'connected', peer: bench.id(name) });
	}
	showView(bench, challenge.challenge + 1, [{ challenge, due: [{ ...due, sectorCount: names.length }], posted: null }]);
	bench.give({ type: 'manifest-held', root: due.sectorRoot, sectors: Bitfield.of(names.map((_, i) => i)) });
	return bench;
}

test('concurrent streams are limited, and holders in backoff do not use one', () => {
	const bench = nineHolders();
	const [job] = bench.state.jobs.values();
	assert.ok(job !== undefined);
	assert.equal(job.shares.size, limits.gatherPeers);
	assert.equal(job.shares.has(bench.id('j')), false, 'the ninth waits its turn');
	const failed = [{ sector: sectorNumber(0), code: 'missing' }];
	const effects = [
		...bench.give({ type: 'gathered', work: job.work, peer: bench.id('b'), ok: Bitfield.empty, failed }),
		...bench.give({ type: 'gather-ended', work: job.work, peer: bench.id('b'), code: null }),
		...bench.second(),
	];
	const asked = effects.flatMap((effect) => (effect.type === 'gather' ? effect.shares : []));
	assert.deepEqual(
		asked.map(({ peer, sectors }) => [peer, [...sectors]]),
		[[bench.id('j'), [0, 8]]],
	);
	assert.equal(bench.state.jobs.has(job.work), true, 'and nothing was given up meanwhile');
});

test('a holder is waited for at most half of the safety margin, even if it makes progress', () => {
	const fault = { sector: sectorNumber(9), code: 'unavailable' } as const;
	assertInLine(msUntilSkip(halfGathered(), [1], [fault], true));
});

/**
 * A prover in a mesh of the given size. `near` is connected and stores three sectors. `far` is not and stores the
 * fourth.
 */
class SparseBench extends CoreBench {
	constructor(members: number) {
		const idle = Array.from({ length: members - 3 }, (_, i) => [`idle${i}`, []] as const);
		const storage = ['storage'] as const;
		super({ self: ['prover', 'chain'], near: storage, far: storage, ...Object.fromEntries(idle) });
		for (let i = 0; i < 24; i++) this.second();
		this.see(challenge.challenge + 1);
		for (const [name, sectors] of Object.entries({ near: [1, 2, 3], far: [4] })) {
			const body = { miner: MINER, sectors: Bitfield.of(sectors) };
			this.receive(name, { kind: 'hold', body }, challenge.challenge + 1);
		}
		this.give({ type: 'connected', peer: this.id('near') });
	}

	/** Advances to an epoch in which both holders send a record. */
	see(at: number): readonly Effect[] {
		for (const name of ['near', 'far']) this.receive(name, { kind: 'rec', body: idleRecord() }, at);
		return showChain(this, at, [{ challenge, due: [due], posted: at < challenge.open ? null : Bitfield.empty }]);
	}
}

test('in a large mesh, a recently seen holder is asked even without a connection', () => {
	for (const [members, isAsked] of [
		[limits.fullMeshPeers, false],
		[limits.fullMeshPeers + 1, true],
	] as const) {
		const bench = new SparseBench(members);
		bench.give({ type: 'manifest-held', root: due.sectorRoot, sectors: Bitfield.of([1, 2, 3, 4]) });
		assert.equal(bench.state.jobs.get(work.id)?.shares.has(bench.id('far')), isAsked, `${members} members`);
	}
});

test('a holder that keeps closing its connections does not delay the proof until the close', () => {
	const bench = new SparseBench(limits.fullMeshPeers + 1);
	const far = bench.id('far');
	let isLeftOut = false;
	const answer = (effects: readonly Effect[]): void => {
		for (const effect of effects) {
			if (effect.type === 'decision' && effect.decision.name === 'skip') isLeftOut = true;
			if (effect.type !== 'gather') continue;
			for (const { peer, sectors } of effect.shares) {
				const ok = sectors.subtract(Bitfield.of([4]));
				if (peer === far) answer(bench.give({ type: 'connected', peer }));
				else answer(bench.give({ type: 'gathered', work: work.id, peer, ok, failed: [] }));
				answer(bench.give({ type: 'gather-ended', work: work.id, peer, code: peer === far ? 'stream-reset' : null }));
				if (peer === far) answer(bench.give({ type: 'disconnected', peer, cause: 'closed' }));
			}
		}
	};
	answer(bench.give({ type: 'manifest-held', root: due.sectorRoot, sectors: Bitfield.of([1, 2, 3, 4]) }));
	for (let at = challenge.challenge + 1; at < challenge.close && !isLeftOut; at++) {
		answer(bench.see(at));
		for (let i = 0; i < 30; i++) answer(bench.second());
	}
	assert.ok(isLeftOut, 'the others are proven without its sector');
});

function showPosted(bench: CoreBench, posted: readonly number[]): void {
	showView(bench, LATE, [{ challenge, due: [due], posted: Bitfield.of(posted) }]);
}

for (const [cause, happen] of [
	['a verified proof arrives', (bench: CoreBench) => receiveResult(bench, 'other', resultOf(work.id), LATE)],
	['the chain shows the partition as posted', (bench: CoreBench) => showPosted(bench, [0])],
] as const) {
	test(`nothing-left-to-prove clears when ${cause}`, () => {
		const bench = new CoreBench({ self: ['prover', 'chain'], other: ['prover'] });
		const isRaised = () => bench.state.alarms.has(`nothing-left-to-prove/${work.id}`);
		for (let i = 0; i < 24; i++) bench.second();
		bench.give({ type: 'head', epoch: epoch(LATE) });
		showPosted(bench, []);
		bench.give({ type: 'manifest-held', root: due.sectorRoot, sectors: Bitfield.of([1, 2, 3, 4]) });
		for (let i = 0; i < 60 && !isRaised(); i++) bench.second();
		showPosted(bench, []);
		assert.ok(isRaised(), 'no node stores any sector');
		happen(bench);
		assert.ok(!isRaised());
	});
}

const PUBLISHED = {
	HOLD: (sectors) => ({ kind: 'hold', body: { miner: MINER, sectors } }),
	pages: (sectors) => ({
		kind: 'ext',
		body: { key: `holdings/${MINER}/0`, expires: epoch(LATE + 100), data: encodePages(sectors, 1).get(0) },
	}),
};

/** Answers every request with "not found". Returns the effects and all that follow from them. */
function refuseAll(bench, first) {
	const effects = [...first];
	for (const effect of effects) {
		for (const { peer } of effect.type === 'gather' ? effect.shares : []) {
			effects.push(...bench.give({ type: 'gather-ended', work: work.id, peer, code: null }));
		}
	}
	return effects;
}

for (const [form, statement] of Object.entries(PUBLISHED)) {
	test(`a holder that keeps gaining other sectors does not delay the skip of damaged ones (${form})`, () => {
		const bench = halfGathered();
		bench.give({ type: 'gather-ended', work: work.id, peer: bench.id('slow'), code: null });
		const held = [3, 4];
		for (let second = 0; second < 60; second++) {
			if (second % 10 === 0) {
				held.push(100 + second);
				refuseAll(bench, bench.receive('slow', statement(Bitfield.of(held)), LATE));
			}
			refuseAll(bench, bench.second());
		}
		assert.deepEqual([...bench.state.jobs.get(work.id).skipped], [3, 4]);
	});

	test(`a holder is asked again at once when it gains a sector that it lacked (${form})`, () => {
		const bench = halfGathered();
		bench.receive('slow', statement(Bitfield.of([3])), LATE);
		refuseAll(bench, bench.give({ type: 'gather-ended', work: work.id, peer: bench.id('slow'), code: null }));
		const effects = [...bench.receive('slow', statement(Bitfield.of([3, 4])), LATE), ...bench.second()];
		const shares = effects.flatMap((effect) => (effect.type === 'gather' ? effect.shares : []));
		assert.ok(shares.some(({ peer, sectors }) => peer === bench.id('slow') && sectors.has(4)));
	});
}
