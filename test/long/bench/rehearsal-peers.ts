/** The other members of the rehearsal benchmark. Each serves zero sectors, and fetches from the measured node on request. */
import assert from 'node:assert/strict';
import { actorId, nodeId } from '../../../src/domain/ids.ts';
import { randomChallenge } from '../../../src/node/monitoring/observations/sectors/checker.ts';
import { pullVanilla } from '../../../src/node/proving/gather/vanilla-stream.ts';
import { VanillaServer } from '../../../src/node/proving/storage/vanilla-server.ts';
import { createNode } from '../../support/libp2p-nodes.ts';
import { systemClock } from '../../support/system-clock.ts';
import { host } from '../../support/system-host.ts';
import { ZERO_SECTOR_TYPE, ZeroSectorSource, zeroManifest } from '../../support/zero-sectors.ts';

const [id, address, count] = process.argv.slice(2);
const measured = nodeId(id);
const nodes = await Promise.all(Array.from({ length: Number(count) }, (_, i) => createNode(i + 2, { dht: false })));
for (const node of nodes) {
	await node.start();
	node.mesh.setMembers([{ id: measured, addresses: [address] }]);
	const ports = { source: new ZeroSectorSource(), clock: systemClock, log: node.log, metrics: node.metrics };
	new VanillaServer(ports, { cacheBytes: 0, emit: () => undefined }).serveOn(node.streams);
}

async function fetchRound({ miner, sectors }): Promise<void> {
	for (const { streams } of nodes) {
		const challenge = { proofType: ZERO_SECTOR_TYPE, miner: actorId(miner), randomness: randomChallenge(host.random) };
		const request = { ...challenge, sectors: zeroManifest(sectors) };
		const records = await Array.fromAsync(pullVanilla(streams, measured, request, new AbortController().signal));
		assert.equal(records.flat().filter((record) => 'proof' in record).length, sectors);
	}
	process.send?.('fetched');
}

process.on('message', (round) => void fetchRound(round));
process.on('disconnect', () => process.exit(0));
process.send?.(nodes.map(({ id, mesh }) => ({ id, addresses: mesh.addresses() })));
