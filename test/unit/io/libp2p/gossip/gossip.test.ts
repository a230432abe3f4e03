import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RPC } from '@chainsafe/libp2p-gossipsub/message';
import { gossip, topicNames } from '../../../../../src/io/libp2p/gossip/gossip.ts';

test('a peer accepts the list of recent messages, and the frame with all of them', () => {
	const topics = topicNames('testing');
	for (const size of [100, 60_000]) {
		const pubsub = gossip({ topics })({ logger: { forComponent: () => () => {} }, registrar: {} });
		const { mcache, msgIdToStrFn, opts } = pubsub;
		for (let i = 0; i < 2_000; i++) {
			const msgId = Buffer.from(String(i).padStart(32));
			const message = { topic: i % 2 ? topics.base : topics.extensions, data: Buffer.allocUnsafe(size) };
			mcache.put({ msgId, msgIdStr: msgIdToStrFn(msgId) }, message, true);
		}
		const messageIDs = [...mcache.getGossipIDs(new Set(Object.values(topics))).values()].flat();
		const messages = messageIDs.map((id) => mcache.get(id));
		const frame = RPC.encode({ messages, control: { iwant: [{ messageIDs }] } });
		assert.ok(messages.length >= 10 && frame.length <= opts.maxInboundDataLength);
		assert.equal(pubsub.decodeRpc(frame).messages.length, messages.length);
	}
});
