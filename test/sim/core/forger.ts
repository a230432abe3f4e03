/** Individual false statements for stories, validly signed by their author. */

import type { EnvelopeBody } from '../../../src/codec/mesh/envelope.ts';
import type { NodeRecord } from '../../../src/codec/mesh/record.ts';
import { submissionOf } from '../../../src/codec/mesh/submission.ts';
import { sha256Hex } from '../../../src/codec/mesh/work-id.ts';
import { Bitfield } from '../../../src/domain/bitfield.ts';
import { attoFil, type Hex32 } from '../../../src/domain/ids.ts';
import type { WorkItem } from '../../../src/domain/work.ts';
import { announced, begunLease, forgedEnvelope, forgedResult, forgedSubmission, nextMessage } from './byzantine.ts';
import { makeProof, messageSignature } from './proofs.ts';
import { sealOwn } from './seal.ts';
import type { World } from './world.ts';

/** Sequences far above those the honest core of the same machine uses. */
const FORGED_SEQUENCE = 2 ** 40;
let made = 0;

export function forge(world: World, kind: string, name: string): void {
	const items = world.chain.slots.flatMap((slot) => world.itemsOf(slot));
	const [item, ...others] = items;
	if (item === undefined) throw new Error('nothing is due');
	if (kind === 'rival') {
		takeNonce(world, items.findLast(({ deadline }) => deadline === item.deadline) ?? item);
		return;
	}
	const node = world.named(name);
	const { envelope, raw } = sealOwn(
		node,
		forgedEnvelope(node, body(world, kind, name, [item, ...others]), FORGED_SEQUENCE + made++),
	);
	// A clone's statement reaches the original through a peer.
	const teller = kind === 'clone' ? world.nodes.find((other) => other !== node) : node;
	world.network.gossip(teller ?? node, envelope, raw);
}

function body(world: World, kind: string, name: string, items: readonly [WorkItem, ...WorkItem[]]): EnvelopeBody {
	const [item] = items;
	switch (kind) {
		case 'clone':
			return { kind: 'rec', body: lastRecord(world, name) };
		case 'leases': {
			const leases = items.toSorted((a, b) => (a.id < b.id ? -1 : 1)).map(begunLease);
			return { kind: 'rec', body: { ...lastRecord(world, name), leases } };
		}
		case 'result':
			return { kind: 'res', body: forgedResult(item) };
		case 'needless-skip': {
			const sectors = [...(world.chain.manifests.get(item.sectorRoot) ?? [])];
			const skipped = Bitfield.of(sectors.slice(0, 1));
			const proof = makeProof(item.id, skipped, name);
			return { kind: 'res', body: { work: item.id, proof, skipped, refusals: [], proveMs: 1 } };
		}
		case 'flags': {
			const { partition, sectorCount } = item;
			return announced(item, [{ partition, sectorCount, sectorRoot: otherFlags(world, name, item) }]);
		}
		case 'submission':
			return { kind: 'sub', body: forgedSubmission(world.named(name), item) };
		default:
			throw new Error(`no lie is called ${kind}`);
	}
}

function lastRecord(world: World, name: string): NodeRecord {
	const own = world.named(name).state?.heartbeat.own;
	if (own == null) throw new Error(`${name} has said nothing yet`);
	return own.envelope.body;
}

/** The root of a manifest that falsely marks one sector as updated. The liar serves it. */
function otherFlags(world: World, name: string, { sectorRoot }: WorkItem): Hex32 {
	const { manifests } = world.chain;
	const root = sha256Hex(new TextEncoder().encode(`updated/${sectorRoot}`));
	manifests.set(root, manifests.get(sectorRoot) ?? Bitfield.empty);
	world.named(name).holdManifest(root);
	return root;
}

/** Lands a valid message from across a split, at the nonce of the pending local one. */
function takeNonce(world: World, item: WorkItem): void {
	const proof = makeProof(item.id, Bitfield.empty, 'beyond');
	const gas = { limit: 1000, feeCap: attoFil(1000n), premium: attoFil(100n) };
	const message = nextMessage(world, item, { proof, commitEpoch: world.chain.epoch - 1, gas });
	const submission = submissionOf(item.id, { message, signatureType: 1, signature: messageSignature(message) });
	world.chain.land(submission);
	for (const { index } of world.nodes) world.follow(index);
}
