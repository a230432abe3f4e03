/** Every storage member is asked for a sector before it is skipped. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bitfield } from '../../../../src/domain/bitfield.ts';
import { attoFil, epoch, hex32, partitionIndex, sectorNumber } from '../../../../src/domain/ids.ts';
import { limits } from '../../../../src/domain/limits.ts';
import { CoreBench, DUE_CHALLENGE as challenge, MINER } from '../../../support/core.ts';

const LATE = challenge.close - limits.marginEpochs;
const NAMES = Array.from({ length: 20 }, (_, i) => `store${i}`);
/** One sector in each of 1,000 blocks, spread over the 20 members. */
const SECTORS = Array.from({ length: 1_000 }, (_, i) => i * 1_024);
const storedOn = (name: string) => Bitfield.of(SECTORS.filter((_, i) => NAMES[i % NAMES.length] === name));

/** Gathers the partition after its latest start. Returns the skipped sectors and who was asked for sector 0. */
function gather({ connected = true, unlisted = Bitfield.empty, lost = Bitfield.empty, silent = '', breaksOnce = '' }) {
	const bench = new CoreBench({
		self: ['prover', 'chain'],
		...Object.fromEntries(NAMES.map((name) => [name, ['storage']])),
	});
	for (let i = 0; i < 24; i++) bench.second();
	bench.give({ type: 'head', epoch: epoch(LATE) });
	for (const name of connected ? NAMES : []) {
		bench.receive(name, { kind: 'hold', body: { miner: MINER, sectors: storedOn(name).subtract(unlisted) } }, LATE);
		bench.give({ type: 'connected', peer: bench.id(name) });
	}
	const due = { partition: partitionIndex(0), sectorCount: SECTORS.length, sectorRoot: hex32('33'.repeat(32)) };
	const challenges = [{ challenge, due: [due], posted: null }];
	const sender = { address: 'f1sender', nonce: 0, pool: [] };
	bench.give({
		type: 'chain-view',
		view: { miner: MINER, epoch: epoch(LATE), challenges, sender, baseFee: attoFil(1n) },
	});
	const effects = [...bench.give({ type: 'manifest-held', root: due.sectorRoot, sectors: Bitfield.of(SECTORS) })];
	const asked: string[] = [];
	const until = bench.now + (limits.marginEpochs * 30_000) / 2 + 5_000;
	while (bench.now < until) {
		const effect = effects.shift();
		if (effect === undefined) effects.push(...bench.second());
		if (effect?.type === 'prove') return { skipped: [...effect.skipped], asked };
		if (effect?.type === 'find-holders') {
			const peers = connected ? [] : NAMES.map((name) => bench.id(name));
			effects.push(...bench.give({ type: 'holders-found', miner: MINER, peers }));
		}
		if (effect?.type !== 'gather') continue;
		for (const { peer, sectors } of effect.shares) {
			const name = NAMES.find((other) => bench.id(other) === peer) ?? '';
			const breaks = sectors.has(0) && name === breaksOnce && !asked.includes(name);
			if (sectors.has(0)) asked.push(name);
			if (sectors.has(0) && name === silent) continue;
			const stream = { work: effect.work.id, peer };
			const ok = sectors.intersect(storedOn(name)).subtract(lost);
			const failed = [...sectors.subtract(ok)].map((n) => ({ sector: sectorNumber(n), code: 'missing' }));
			if (!breaks) effects.push(...bench.give({ type: 'gathered', ...stream, ok, failed }));
			effects.push(...bench.give({ type: 'gather-ended', ...stream, code: breaks ? 'stream-reset' : null }));
		}
	}
	return assert.fail('the proof did not start in time');
}

const first = Bitfield.of([0]);

test('only the listed holder is asked for a sector that it delivers', () => {
	assert.deepEqual(gather({}), { skipped: [], asked: ['store0'] });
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
	assert.deepEqual(gather({ connected: false }).skipped, []);
});
