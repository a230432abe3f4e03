import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Envelope } from '../../../../src/codec/mesh/envelope.ts';
import type { Event } from '../../../../src/core/api.ts';
import { contenders } from '../../../../src/core/leases/index.ts';
import { createState, type State, step } from '../../../../src/core/poster.ts';
import { buildDigest } from '../../../../src/core/sync/digest.ts';
import { Random } from '../../../sim/common/random.ts';
import type { SimNode } from '../../../sim/core/node.ts';
import { drawPlan } from '../../../sim/core/plan.ts';
import { World } from '../../../sim/core/world.ts';
import { fc } from '../../../support/seeded.ts';

/** All statements of a short run, and a member that received none of them. */
function saidIn(seed: number) {
	const world = new World(drawPlan({ seed, nodes: 7, kind: 'short', classes: ['crash'] }));
	const said: { envelope: Envelope; raw: Uint8Array }[] = [];
	const { network } = world;
	const gossip = network.gossip.bind(network);
	network.gossip = (from, envelope, raw) => {
		said.push({ envelope, raw });
		gossip(from, envelope, raw);
	};
	world.begin();
	while (world.heap.run(45 * world.plan.epochMs));
	const listener = world.nodes.at(-1) as SimNode;
	return { world, listener, said: said.filter(({ envelope }) => envelope.from !== listener.id) };
}

function receive(
	listener: ReturnType<typeof saidIn>['listener'],
	said: ReturnType<typeof saidIn>['said'],
	world: World,
): State {
	const state = createState({ ...listener.config, keys: listener.config.keys }, []);
	/** Delivers an event and answers all resulting checks. */
	const give = (event: Event): void => {
		for (const effect of step(state, event, 1_000).after) {
			if (effect.type === 'verify') {
				give({ type: 'verified', work: effect.work.id, hash: effect.hash, verdict: 'good' });
			} else if (effect.type === 'check-message') {
				give({ type: 'message-checked', cid: effect.cid, verdict: 'good' });
			}
		}
	};
	give({ type: 'tick' });
	for (const [root, sectors] of world.chain.manifests) give({ type: 'manifest-held', root, sectors });
	for (let i = 0; i < 2; i++) {
		for (const { envelope, raw } of said) give({ type: 'statement', envelope, raw, relay: envelope.from, ageMs: 0 });
		// Redeliver statements that arrived before their dependencies, as sync would.
		for (let round = 0; round < 20; round++) give({ type: 'tick' });
	}
	return state;
}

function knowledge(state: State) {
	const { records, ...rest } = buildDigest(state);
	return {
		...rest,
		records: records.filter(({ node }) => node !== state.config.self),
		winners: [...state.partitions].map(([id, work]) => [
			id,
			contenders(state, work).map(({ node, lease }) => [node, lease]),
		]),
	};
}

test('the same statements in any order, some twice, give the same leases, results and messages', async () => {
	const { world, listener, said } = saidIn(11);
	assert.ok(new Set(said.map(({ envelope }) => envelope.kind)).size >= 4, 'enough was said');
	const first = knowledge(receive(listener, said, world));
	assert.ok(first.challenges.length > 0);
	await fc.assert(
		fc.property(fc.integer(), (seed) => {
			const random = new Random(seed);
			const shuffled = [...said, ...said.filter(() => random.chance(300))]
				.map((entry) => ({ entry, at: random.next() }))
				.sort((a, b) => a.at - b.at)
				.map(({ entry }) => entry);
			assert.deepEqual(knowledge(receive(listener, shuffled, world)), first);
		}),
		{ numRuns: 10 },
	);
});
