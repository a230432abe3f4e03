/** A prover asks the holders that the DHT has found, and every storage member before it skips a sector. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import { epoch, hex32, partitionIndex, sectorNumber } from '../../../../../src/domain/ids.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { CoreBench, DUE_CHALLENGE as challenge, MINER } from '../../../../support/core.ts';
import { showView } from '../../events.ts';

const LATE = challenge.close - limits.marginEpochs;
const EARLY = challenge.challenge + 1;
const NAMES = Array.from({ length: 20 }, (_, i) => `store${i}`);
/** One sector in each of 1,000 blocks, spread over the 20 members. */
const SECTORS = Array.from({ length: 1_000 }, (_, i) => i * 1_024);
const storedOn = (name: string) => Bitfield.of(SECTORS.filter((_, i) => NAMES[i % NAMES.length] === name));

/**
 * Gathers the partition, by default after its latest start. `found` is the DHT's answer, and `copy` also has sector 0.
 * Returns the skipped sectors, who was asked for sector 0 and why, and the seconds until the proof.
 */
function gather({
	at = LATE,
	connected = true,
	gossiped = NAMES,
	found = [] as readonly string[],
	unlisted = Bitfield.empty,
	lost = Bitfield.empty,
	copy = '',
	silent = '',
	breaksOnce = '',
}) {
	const heldBy = (name: string) => (name === copy ? storedOn(name).union(Bitfield.of([0])) : storedOn(name));
	const bench = new CoreBench({
		self: ['prover', 'chain'],
		...Object.fromEntries(NAMES.map((name) => [name, ['storage']])),
	});
	for (let i = 0; i < 24; i++) bench.second();
	bench.give({ type: 'head', epoch: epoch(at) });
	for (const name of connected ? NAMES : []) {
		const body = { miner: MINER, sectors: heldBy(name).subtract(unlisted) };
		if (gossiped.includes(name)) bench.receive(name, { kind: 'hold', body }, at);
		bench.give({ type: 'connected', peer: bench.id(name) });
	}
	if (found.length > 0) bench.give({ type: 'holders-found', miner: MINER, peers: found.map((name) => bench.id(name)) });
	const due = { partition: partitionIndex(0), sectorCount: SECTORS.length, sectorRoot: hex32('33'.repeat(32)) };
	showView(bench, at, [{ challenge, due: [due], posted: null }]);
	const effects = [...bench.give({ type: 'manifest-held', root: due.sectorRoot, sectors: Bitfield.of(SECTORS) })];
	const asked: string[] = [];
	const ways: string[] = [];
	let askedAt: number | undefined;
	const until = bench.now + (limits.marginEpochs * 30_000) / 2 + 5_000;
	while (bench.now < until) {
		const effect = effects.shift();
		if (effect === undefined) effects.push(...bench.second());
		if (effect?.type === 'prove')
			return { skipped: [...effect.skipped], asked, ways, seconds: (bench.now - askedAt) / 1000 };
		if (effect?.type !== 'gather') continue;
		askedAt ??= bench.now;
		for (const { peer, sectors, found: way } of effect.shares) {
			const name = NAMES.find((other) => bench.id(other) === peer) ?? '';
			const breaks = sectors.has(0) && name === breaksOnce && !asked.includes(name);
			if (sectors.has(0)) asked.push(name);
			if (sectors.has(0)) ways.push(way);
			const stream = { work: effect.work.id, peer };
			const ok = sectors.intersect(heldBy(name)).subtract(lost);
			if (sectors.has(0) && name === silent) {
				// It delivers its own sectors, and never answers for the others.
				effects.push(...bench.give({ type: 'gathered', ...stream, ok, failed: [] }));
				continue;
			}
			const failed = [...sectors.subtract(ok)].map((n) => ({ sector: sectorNumber(n), code: 'missing' }));
			if (!breaks) effects.push(...bench.give({ type: 'gathered', ...stream, ok, failed }));
			effects.push(...bench.give({ type: 'gather-ended', ...stream, code: breaks ? 'stream-reset' : null }));
		}
	}
	return assert.fail('the proof did not start in time');
}

const first = Bitfield.of([0]);

test('of the members that the DHT has found, only the listed holder is asked for a sector that it delivers', () => {
	assert.deepEqual(gather({ found: NAMES }), { skipped: [], asked: ['store0'], ways: ['dht'], seconds: 0 });
});

test('gossiped holdings stand in at once for a DHT that is dead or misses the holder', () => {
	for (const found of [[], NAMES.slice(1)])
		assert.deepEqual(gather({ found }), { skipped: [], asked: ['store0'], ways: ['gossip'], seconds: 0 });
});

test('of two listed copies, the one that the DHT has found is read', () => {
	for (const name of ['store0', 'store1']) assert.deepEqual(gather({ found: [name], copy: 'store1' }).asked, [name]);
});

test('without gossiped holdings, other members are asked only for what those in the DHT lack', () => {
	const found = NAMES.slice(0, 3);
	const { skipped, asked, seconds } = gather({ at: EARLY, gossiped: [], found });
	assert.deepEqual([skipped, asked.sort(), seconds], [[], found, 0]);
});

test('a stale answer costs no sector, even if it names a member that hangs', () => {
	const stale = {
		unlisted: first,
		found: ['store7'],
		silent: 'store7',
		gossiped: NAMES.filter((name) => name !== 'store7'),
	};
	for (const at of [EARLY, LATE]) {
		const { skipped, seconds } = gather({ ...stale, at });
		assert.deepEqual([skipped, seconds <= limits.gatherStallMs / 1000], [[], true]);
	}
});

test('a sector that no holdings list is found, even if the first stream breaks', () => {
	assert.deepEqual(gather({ unlisted: first }).skipped, []);
	assert.deepEqual(gather({ unlisted: first, breaksOnce: 'store0' }).skipped, []);
});

test('a lost sector is skipped only after every storage member was asked', () => {
	for (const unlisted of [first, Bitfield.empty]) {
		const { skipped, asked } = gather({ unlisted, lost: first });
		assert.deepEqual(skipped, [0]);
		assert.deepEqual(new Set(asked), new Set(NAMES));
	}
});

test('a member that never answers does not cost the deadline', () => {
	assert.deepEqual(gather({ unlisted: first, lost: first, silent: 'store7' }).skipped, [0]);
});

test('the DHT alone finds a partition that spans 1,000 blocks and 20 nodes', () => {
	assert.deepEqual(gather({ connected: false, found: NAMES }).skipped, []);
});
