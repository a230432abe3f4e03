/**
 * `npm run bench -- holdings [SECTORS NODES]`: what holdings cost the core of one storage node when a miner's
 * sectors are spread at random over NODES nodes. Times are CPU milliseconds, without signatures, sockets or disk.
 */
import { decodeEnvelope } from '../../../src/codec/mesh/envelope.ts';
import { encodeSnapshot } from '../../../src/core/recording/snapshot.ts';
import { holdersOf } from '../../../src/core/sectors/index.ts';
import { Bitfield } from '../../../src/domain/bitfield.ts';
import { epoch, nodeId } from '../../../src/domain/ids.ts';
import { limits } from '../../../src/domain/limits.ts';
import { Random } from '../../sim/common/random.ts';
import { CoreBench, MINER, published, seal } from '../../support/core.ts';

const [sectors = 1_300_000, nodes = 4] = process.argv.slice(2).map(Number);
const random = Random.of(1, 'holdings');
const owners = new Uint16Array(sectors).map(() => random.between(0, nodes - 1));
const ids = Array.from({ length: nodes }, (_, i) => nodeId(`Node${String(i).replaceAll('0', 'o')}`));
const template = new CoreBench({ self: ['storage', 'chain'] }).state.config.roster;
const roster = { ...template, peers: template.peers.flatMap((peer) => ids.map((id) => ({ ...peer, id, name: id }))) };

function storageNode(index: number) {
	const bench = new CoreBench({ self: ['storage', 'chain'] }, { self: ids[index] ?? nodeId(''), roster });
	bench.give({ type: 'head', epoch: epoch(100) });
	const held: number[] = [];
	for (let at = owners.indexOf(index); at >= 0; at = owners.indexOf(index, at + 1)) held.push(at);
	return { bench, sent: sealed(bench.give({ type: 'holdings', miner: MINER, sectors: Bitfield.of(held) })) };
}

function sealed(effects: ReturnType<CoreBench['give']>) {
	return [...published(effects, 'hold'), ...published(effects, 'ext')].map(seal);
}

/** The median of five runs. */
function cpuMs(run: (round: number) => unknown) {
	const times = [0, 1, 2, 3, 4].map((round) => {
		const before = process.threadCpuUsage();
		run(round);
		const { user, system } = process.threadCpuUsage(before);
		return Math.round((user + system) / 1_000);
	});
	return times.sort((a, b) => a - b)[2];
}

const kilobytes = (all: Iterable<Uint8Array>) =>
	Math.round([...all].reduce((sum, { length }) => sum + length, 0) / 1_000);

const { bench } = storageNode(0);
for (let index = 1; index < nodes; index++) {
	for (const raw of storageNode(index).sent) {
		const { envelope } = decodeEnvelope(raw);
		bench.give({ type: 'statement', envelope, raw, relay: envelope.from, ageMs: 0 });
	}
}
globalThis.gc?.();
const heapMb = Math.round(process.memoryUsage().heapUsed / 1e6);
const partition = Bitfield.of(Array.from({ length: limits.manifestSectors }, () => random.between(0, sectors - 1)));
const add = (offset: number) =>
	bench.give({
		type: 'holdings-changed',
		miner: MINER,
		added: Bitfield.of([sectors + offset]),
		removed: Bitfield.empty,
	});
console.log(
	JSON.stringify({
		sectors,
		nodes,
		holders: holdersOf(bench.state, MINER, partition).length,
		heapMb,
		storeKb: kilobytes(bench.disk.values()),
		snapshotKb: kilobytes([encodeSnapshot(bench.state)]),
		newSectorKb: kilobytes(sealed(add(5))),
		newSectorMs: cpuMs(add),
		findHoldersMs: cpuMs(() => holdersOf(bench.state, MINER, Bitfield.ofBounds(partition.bounds))),
		epochMs: cpuMs((round) => [bench.give({ type: 'head', epoch: epoch(101 + round) }), bench.second()]),
		snapshotMs: cpuMs(() => encodeSnapshot(bench.state)),
		restoreMs: cpuMs(() => bench.restart()),
	}),
);
