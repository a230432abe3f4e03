import assert from 'node:assert/strict';
import { test } from 'node:test';
import { multiaddrConnectionPair } from '@libp2p/utils';
import { limits } from '../../../../../src/domain/limits.ts';
import { Membership } from '../../../../../src/io/libp2p/connections/membership.ts';
import { PeerQuotas } from '../../../../../src/io/libp2p/limits/peer-quotas.ts';
import { Violations } from '../../../../../src/io/libp2p/limits/violations.ts';
import { YamuxGuard } from '../../../../../src/io/libp2p/limits/yamux-guard.ts';
import { memoryMetrics } from '../../../../support/memory-metrics.ts';
import { silentLog } from '../../../../support/silent-log.ts';
import { systemClock } from '../../../../support/system-clock.ts';
import { until } from '../../../../support/until.ts';

test('streams opened before the remote finishes the handshake are kept', async () => {
	const metrics = memoryMetrics();
	const membership = new Membership(systemClock, metrics);
	const quotas = new PeerQuotas(systemClock, membership);
	const violations = new Violations({ membership, quotas, metrics, log: silentLog }, () => assert.fail('dropped'));
	const muxers = new YamuxGuard(metrics, violations).muxer();
	const [outbound, inbound] = multiaddrConnectionPair();
	const asking = muxers.createStreamMuxer(outbound);
	const busy = muxers.createStreamMuxer(inbound);
	for (let i = 0; i < limits.outgoingCallsPerPeer; i++) await asking.createStream();
	await until('all have come', () => busy.streams.length === limits.outgoingCallsPerPeer);

	let served = 0;
	busy.addEventListener('stream', () => {
		served += 1;
	});
	await until('all are served', () => served === limits.outgoingCallsPerPeer);
	assert.ok(asking.streams.every(({ status }) => status === 'open'));
	outbound.abort(new Error('over'));
});
