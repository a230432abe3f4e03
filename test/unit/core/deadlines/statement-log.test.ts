/** Every node stores the same announcements, whatever order they arrive in. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { challengeKey } from '../../../../src/codec/mesh/work-id.ts';
import { isCancelled } from '../../../../src/core/deadlines/quorum.ts';
import { ANNOUNCER_STATEMENTS } from '../../../../src/core/deadlines/statement-log.ts';
import { buildDigest } from '../../../../src/core/sync/digest.ts';
import { epoch, hex32, partitionIndex } from '../../../../src/domain/ids.ts';
import { limits } from '../../../../src/domain/limits.ts';
import { CoreBench, DUE_CHALLENGE as challenge, OTHER_MINER } from '../../../support/core.ts';
import { fc } from '../../../support/seeded.ts';

const itemOf = (partition: number) => ({
	partition: partitionIndex(partition),
	sectorCount: 10,
	sectorRoot: hex32('33'.repeat(32)),
});
/** One announcement of two partitions, overlapping with its neighbours. */
interface Word {
	readonly author: string;
	readonly about: number;
	readonly sequence: number;
}

/** A node without a full node that has received these announcements in order. */
function heard(words: readonly Word[]): CoreBench {
	const chains = Object.fromEntries([...'bcdefg'].map((name) => [name, ['chain'] as const]));
	const bench = new CoreBench({ a: ['prover'], ...chains });
	for (const { author, about, sequence } of words) {
		const body = { challenge, items: [itemOf(about), itemOf(about + 1)] };
		bench.receiveAs(author, { kind: 'ann', body }, 165, sequence);
	}
	return bench;
}

const known = ({ state }: CoreBench) => ({
	digest: buildDigest(state).challenges,
	items: state.partitions.values().map(({ item, announcers }) => [item.id, announcers.keys()]),
});

/** Sequence numbers are fixed here, so that they do not depend on arrival order. */
function wordsOf(authors: string, each: number): readonly Word[] {
	return [...authors].flatMap((author, a) =>
		Array.from({ length: each }, (_, i) => ({ author, about: i, sequence: a * each + i })),
	);
}

test('all nodes keep the same statements and partitions of an announcer that exceeds its quota', () => {
	const words = wordsOf('b', ANNOUNCER_STATEMENTS + 20);
	const forwards = heard(words);
	assert.equal(
		forwards.state.announcements.statements.get(challengeKey('corenet', challenge))?.size,
		ANNOUNCER_STATEMENTS,
	);
	assert.deepEqual(known(heard([...words].reverse())), known(forwards));
	const named = forwards.state.announcements.statements
		.values()[0]
		?.values()
		.flatMap(({ envelope }) => {
			return envelope.kind === 'ann' ? envelope.body.items.map(({ partition }) => partition) : [];
		});
	assert.deepEqual(
		new Set(forwards.state.partitions.values().map(({ item }) => item.partition)),
		new Set(named),
		'what nobody can be told of is not known',
	);
});

test('a full log evicts statements of the largest announcers', async () => {
	const words = [...wordsOf('bcdef', 60), ...wordsOf('g', 3)];
	const forwards = known(heard(words));
	assert.equal(heard(words).state.announcements.statements.values()[0]?.size, limits.challengeStatements);
	await fc.assert(
		fc.property(fc.shuffledSubarray([...words], { minLength: words.length }), (shuffled) => {
			const bench = heard(shuffled);
			assert.deepEqual(known(bench), forwards);
			const quiet = bench.state.announcements.statements
				.values()[0]
				?.values()
				.filter(({ envelope }) => envelope.from === bench.id('g'));
			assert.equal(quiet?.length, 3);
		}),
		{ numRuns: 10 },
	);
});

test('a tombstone applies only to partitions of its own challenge', () => {
	const bench = heard(wordsOf('b', 1));
	const [id] = bench.state.partitions.keys();
	assert.ok(id !== undefined);
	const other = { ...challenge, miner: OTHER_MINER, open: epoch(181) };
	bench.receive('b', { kind: 'tomb', body: { challenge: other, reason: 'cancelled', works: [id] } }, 165);
	bench.receive('c', { kind: 'tomb', body: { challenge: other, reason: 'cancelled', works: [id] } }, 165);
	const [work] = bench.state.partitions.values();
	assert.ok(work !== undefined && !isCancelled(bench.state, work));
});
