import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import { adviceOf } from '../../../../../src/domain/setup.ts';
import { NodeAlarms } from '../../../../../src/node/base/runtime/alarms.ts';
import { CallerWatch } from '../../../../../src/node/monitoring/observations/callers/caller-watch.ts';

const MINER = 1000;
const EPOCH_MS = 30_000;
const adapterOf = (caller, more = {}) => ({ caller, miners: null, window: true, ...more });
/** Deadline d opens at epoch 60 d. */
const challengeOf = (deadline) => ({
	miner: MINER,
	deadline,
	randomness: `seed ${deadline}`,
	challenge: 60 * deadline - 20,
	open: 60 * deadline,
	close: 60 * deadline + 60,
});

/** Only deadlines 1 and 3 have a partition. */
function setup(adapters, startEpoch = 0, rows = []) {
	const world = { epoch: startEpoch, watched: [MINER], posted: [], requests: [] };
	const alarms = new NodeAlarms({ alarm: () => undefined, alarmCleared: () => undefined });
	const core = {
		watchedMiners: () => world.watched,
		hasRole: () => true,
		epoch: () => world.epoch,
		longEpochMs: () => EPOCH_MS,
		partitions: () => world.requests,
		partition: (deadline) => ({ item: challengeOf(deadline) }),
		outcomeOf: ({ result }) => ({ result, rejected: false }),
		chainView() {
			const deadline = Math.floor(world.epoch / 60);
			const due = deadline % 2 === 1 ? [{ partition: 0 }] : [];
			const challenges = [{ challenge: challengeOf(deadline), due, posted: Bitfield.of(world.posted) }];
			return { epoch: world.epoch, challenges };
		},
	};
	const members = { list: () => [{ miners: [], profile: { adapters } }] };
	const history = { report: ({ sinceWallMs }) => ({ rows: rows.filter(({ wallMs }) => wallMs >= sinceWallMs) }) };
	const watch = new CallerWatch(
		{ core, alarms, clock: { wallMs: () => world.epoch * EPOCH_MS } },
		{ members, history },
	);
	const at = (epoch) => {
		world.epoch = epoch;
		watch.update();
		return alarms.list()[0]?.facts;
	};
	const request = (deadline, result = null) => {
		world.requests = [{ item: { ...challengeOf(deadline), kind: 'request' }, result }];
		watch.update();
	};
	return { world, watch, at, request };
}

for (const [caller, epoch, severity, advice] of [
	['lotus', 70, 'warning', /lotus-miner proving workers/],
	['damocles', 70, 'critical', /damocles-manager/],
	['curio', 80, 'critical', /\[Cuzk\]/],
] as const) {
	test(`a deadline without a request of ${caller} raises an alarm at epoch ${epoch}`, () => {
		const { at } = setup([adapterOf(caller)]);
		assert.equal(at(epoch - 1), undefined);
		assert.partialDeepStrictEqual(at(epoch), { miner: 'f01000', deadline: 1, severity });
		assert.match(at(epoch).advice, advice);
	});
}

test("no request is expected unless an adapter takes the miner's WindowPoSt", () => {
	const { at, watch } = setup([adapterOf('lotus', { window: false }), adapterOf('damocles', { miners: [2000] })]);
	assert.equal(at(110), undefined);
	assert.match(watch.explain(1).reason, /no adapter takes its WindowPoSt/);
});

test('the alarm outlasts the miss, and ends at a request, a landed proof or another mode', () => {
	const endings = [
		({ request }) => request(3),
		({ world }) => world.posted.push(0),
		({ world }) => world.watched.pop(),
	];
	for (const end of endings) {
		const bench = setup([adapterOf('curio')]);
		bench.at(80);
		assert.equal(bench.at(185).deadline, 1);
		end(bench);
		assert.equal(bench.at(186), undefined);
	}
});

test('a request that comes before the silent deadline closes ends the alarm when its own deadline opens', () => {
	const { at, request } = setup([adapterOf('lotus')]);
	at(70);
	request(3);
	assert.equal(at(119).deadline, 1);
	assert.equal(at(180), undefined);
});

test('a request counts only for its own deadline, also after the core has forgotten it', () => {
	const { at, request, world } = setup([adapterOf('curio')]);
	request(1);
	world.requests = [];
	assert.equal(at(119), undefined);
	assert.equal(at(200).deadline, 3);
});

test('after a restart, the history stands for the requests that this node has not seen', () => {
	const alarmAfter = (epoch) => setup([adapterOf('lotus')], 75, [{ kind: 'request', wallMs: epoch * EPOCH_MS }]).at(76);
	assert.equal(alarmAfter(41), undefined);
	assert.equal(alarmAfter(39).deadline, 1);
});

test('a late proof is blamed on the step that is missing', () => {
	const { watch, request, world } = setup([adapterOf('lotus')]);
	assert.match(watch.explain(1).reason, /lotus-miner has not requested/);
	request(1);
	assert.match(watch.explain(1).reason, /mesh has not finished/);
	world.requests = [];
	assert.match(watch.explain(1).advice, /requested proof failed/);
	request(1, {});
	world.requests = [];
	assert.match(watch.explain(1).reason, /has answered lotus-miner, but the proof has not landed/);
	assert.match(adviceOf(watch.explain(1), {}), /lotus mpool pending/);
	world.watched = [];
	assert.equal(watch.explain(1), undefined);
});
