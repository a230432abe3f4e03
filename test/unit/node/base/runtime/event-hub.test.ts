import assert from 'node:assert/strict';
import { test } from 'node:test';
import { workItem } from '../../../../../src/codec/mesh/work-id.ts';
import type { Decision } from '../../../../../src/core/api.ts';
import { hex32, partitionIndex } from '../../../../../src/domain/ids.ts';
import { EventHub } from '../../../../../src/node/base/runtime/event-hub.ts';
import { DUE_CHALLENGE } from '../../../../support/core.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { memoryLog } from '../../../../support/memory-log.ts';
import { memoryMetrics } from '../../../../support/memory-metrics.ts';

const due = { partition: partitionIndex(2), sectorCount: 4, sectorRoot: hex32('33'.repeat(32)) };
const item = workItem('testing', DUE_CHALLENGE, due);

test('each milestone of a partition is logged once at info level, with its miner and deadline', () => {
	const log = memoryLog();
	const hub = new EventHub(new ManualClock(), log, memoryMetrics(), (id) => (id === item.id ? item : undefined));
	const logged = (name: Decision['name'], reason: string): unknown => {
		hub.decision({ name, reason, work: item.id });
		return log.entries.at(-1);
	};
	const place = { kind: 'post', miner: 'f01000', deadline: 3, partition: 2 };
	for (const [name, reason] of [
		['prove', 'cpu-0'],
		['takeover', 'holder-dead'],
		['result-stored', 'first'],
		['skip', 'latest-start-time'],
		['push', 'signed'],
		['included', 'posted'],
		['done', 'confirmed'],
	] as const) {
		const facts = { decision: name, ...place, reason, work: item.id, peer: null };
		const { message, ...rest } = Object(logged(name, reason));
		assert.deepEqual(rest, { level: 'info', facts });
		assert.match(message, /^f01000 deadline 3 partition 2: /);
	}
	for (const [name, reason] of [
		['result-stored', 'recovered'],
		['push', 'not-in-pool'],
		['claim', 'first-in-rank'],
	] as const) {
		assert.deepEqual(Object(logged(name, reason)).level, 'debug', `${name} ${reason}`);
	}
});
