/** Statement versions strictly increase across crashes, and a cloned key is detected. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Envelope } from '../../../../src/codec/mesh/envelope.ts';
import type { Effect } from '../../../../src/core/api.ts';
import { isNewer } from '../../../../src/core/membership/index.ts';
import { createState, step } from '../../../../src/core/poster.ts';
import { epoch } from '../../../../src/domain/ids.ts';
import type { Write } from '../../../../src/domain/write.ts';
import { ClaimBench, decided, itemOf } from '../../../support/claim-bench.ts';
import { CoreBench, idleRecord } from '../../../support/core.ts';
import { runs } from '../../../support/runs.ts';
import { fc } from '../../../support/seeded.ts';

const sent = (effects: readonly Effect[]): readonly Envelope[] =>
	effects.flatMap((effect) => (effect.type === 'publish' ? [effect.envelope] : []));

/** A peer relays a statement with this node's key. */
const handBack = (bench: CoreBench, envelope: Envelope) =>
	bench.give({ type: 'statement', envelope, raw: new Uint8Array(1), relay: bench.id('a'), ageMs: 0 });

test('no (incarnation, sequence) is used twice, whenever the node crashes and whatever writes it loses', async () => {
	const { config } = new CoreBench({ self: ['prover'], a: ['chain'] }).state;
	const lives = fc.array(fc.record({ statements: fc.nat({ max: 2_300 }), torn: fc.boolean() }), {
		minLength: 2,
		maxLength: 5,
	});
	await fc.assert(
		fc.property(lives, (plan) => {
			const disk = new Map<string, Uint8Array>();
			const write = (writes: readonly Write[]): void => {
				for (const entry of writes) {
					if (entry.type === 'put') disk.set(entry.key, entry.value);
					else disk.delete(entry.key);
				}
			};
			let last = { incarnation: 0, sequence: -1 };
			for (const { statements, torn } of plan) {
				const state = createState(config, [...disk]);
				let now = 0;
				for (let made = 0; made <= statements;) {
					now += 250;
					// Force a record, to use up a sequence number.
					state.recordChanged = true;
					const { persist, after } = step(state, { type: 'tick' }, now);
					// Power fails before the last batch is synced, so none of its statements were sent.
					if (torn && made === statements) break;
					write(persist);
					const envelopes = sent(after);
					made += Math.max(1, envelopes.length);
					for (const envelope of envelopes) {
						assert.ok(
							isNewer(envelope, last),
							`${envelope.incarnation}/${envelope.sequence} after ${JSON.stringify(last)}`,
						);
						last = { incarnation: envelope.incarnation, sequence: envelope.sequence };
					}
				}
			}
		}),
		{ numRuns: runs(8) },
	);
});

test('an own statement with a future version raises key-cloned and stops claims', () => {
	const bench = new ClaimBench();
	bench.state.catchUp.completed = 1;
	const { incarnation, sequence } = bench.state.identity;
	const own = (change: Partial<Envelope>): readonly Effect[] => {
		const base = { network: 'corenet', from: bench.id('self'), incarnation, sequence: sequence - 1, epoch: epoch(165) };
		const envelope = { ...base, kind: 'rec', body: idleRecord(), ...change } as Envelope;
		return handBack(bench, envelope);
	};
	const alarms = (effects: readonly Effect[]): readonly string[] =>
		effects.flatMap((effect) => (effect.type === 'alarm' ? [effect.alarm.code] : []));
	assert.deepEqual(alarms(own({})), [], 'what this node said itself comes back');
	assert.deepEqual(alarms(own({ sequence: sequence + 5 })), ['key-cloned']);
	assert.deepEqual(decided([...bench.announce(itemOf(0)), ...bench.second()], 'claim'), []);
});

test('a node with an empty store uses the time as its incarnation', () => {
	const { config } = new CoreBench({ self: ['prover'], a: ['chain'] }).state;
	const life = (firstIncarnation: number, disk: [string, Uint8Array][]): number =>
		createState({ ...config, firstIncarnation }, disk).identity.incarnation;
	assert.equal(life(1_790_000_000, []), 1_790_000_000);
	const bench = new CoreBench({ self: ['prover'], a: ['chain'] }, { firstIncarnation: 1_790_000_000 });
	assert.equal(life(1_790_000_100, [...bench.disk]), 1_790_000_001, 'a disk counts on');
});

test('a node with a lost or rolled-back store continues after its previous incarnation', () => {
	for (const lead of [8, 0]) {
		const bench = new CoreBench({ self: ['prover'], a: ['chain'] });
		const { incarnation: begun, sequence } = bench.state.identity;
		const incarnation = begun + lead;
		const said = { network: 'corenet', from: bench.id('self'), incarnation, sequence: sequence + 4, epoch: epoch(1) };
		const former: Envelope = { ...said, kind: 'rec', body: idleRecord() };
		const told = handBack(bench, former);
		for (const envelope of sent([...told, ...bench.second()])) assert.equal(envelope.incarnation, incarnation + 1);
		assert.equal(bench.state.identity.cloned, false);
	}
});
