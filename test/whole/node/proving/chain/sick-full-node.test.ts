/** A node whose only full node is slow, limits our rate, or fails some of the calls. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ROLES } from '../../../../../src/domain/roster.ts';
import { methodsFor, NEEDED, OTHERS, WANTED } from '../../../../../src/io/chain/rpc/methods.ts';
import { Random } from '../../../../sim/common/random.ts';
import { FAILURES, failAtRandom } from '../../../../sim/whole/faults/chain.ts';
import { range } from '../../../../sim/whole/layout.ts';
import { assertPaidOnce, epochsOf, pushPost, untilLanded } from '../../../../sim/whole/steps/deadline-steps.ts';
import { inject, statesOf } from '../../../../sim/whole/steps/monitored.ts';
import { World } from '../../../../sim/whole/world.ts';
import { LONG, SWEPT, sweep } from '../../../../support/sweep.ts';

const MINER = 1000;
const { challenge, open, close } = epochsOf(1);
/** It has mainnet's epochs, because the timeouts of calls do not follow the epoch. */
const LAYOUT = {
	machines: [{ name: 'one', roles: ROLES, disks: { '/disk': { [MINER]: range(6) } }, receivers: ['ops'] }],
	miners: [{ id: MINER, deadlines: { 1: range(6) }, partitionSectors: 2 }],
	epochMs: 30_000,
};
const fleetOf = (ids, mode = 'active') => ({
	...LAYOUT,
	machines: [
		{ ...LAYOUT.machines[0], disks: { '/disk': Object.fromEntries(ids.map((id) => [id, range(6)])) }, slots: 8 },
	],
	miners: ids.map((id) => ({ id, mode, deadlines: { 1: range(6) }, partitionSectors: ids.length > 1 ? 6 : 2 })),
});
const PROOF_METHODS = methodsFor('sign', NEEDED);
const METHODS = [...PROOF_METHODS, ...methodsFor('sign', WANTED), ...OTHERS];
const BREAKS = { fails: async () => FAILURES['JSON-RPC'], hangs: () => new Promise(() => undefined) };

const sent = ({ notifications }) => notifications.map(({ status, severity, code }) => `${status} ${severity} ${code}`);

const breakMethod = ({ chain }, method, how = BREAKS.fails) => {
	chain.fullNodes[0].around = (one, serve) => (one === method ? how(serve) : serve());
};

const SAMPLES = ['GasEstimateMessageGas fails', 'ChainReadObj hangs', 'MpoolPush fails'];
const CASES = new Set([
	...SAMPLES,
	...METHODS.flatMap((method) => Object.keys(BREAKS).map((way) => `${method} ${way}`)),
]);

for (const name of sweep(SAMPLES.length, [...CASES])) {
	const [method, way] = name.split(' ');
	const isNeeded = PROOF_METHODS.includes(method);
	test(`${name}, which ${isNeeded ? 'stops the proofs and pages in time' : 'costs no proof'}`, SWEPT, async () => {
		// The node starts with empty caches, and finds a partition already proven. So it makes every kind of call.
		using world = await World.create({ ...LAYOUT, startEpoch: open });
		await pushPost(world, MINER, 1);
		await world.epochs(2);
		const called = new Set();
		world.chain.fullNodes[0].around = (one, serve) => (called.add(one) && one === method ? BREAKS[way]() : serve());
		await world.machine('one').start();
		const hasLanded = () => world.chain.miner(MINER).deadlines[1].posted.size === 3;
		await world.find(hasLanded, close - 20 - world.chain.height);
		assert.deepEqual(called.difference(new Set(METHODS)), new Set(), 'methods.ts classes every call');
		assert.equal(hasLanded(), !isNeeded);
		if (isNeeded) assert.match(sent(world).join(), /firing critical/);
	});
}

const refusal = (status, retryAfter) => ({ status, headers: retryAfter && { 'retry-after': retryAfter }, body: '' });

/** Each of these runs around the calls of a full node. */
const REFUSALS = {
	'refuses one optional method': () => (method, serve) =>
		method === 'ChainGetMessagesInTipset' ? refusal(429) : serve(),
	'answers a fifth of the calls with Retry-After: 60': () => {
		const random = Random.of(1, 'refusals');
		return (_, serve) => (random.chance(200) ? refusal(429, '60') : serve());
	},
	'limits our rate with HTTP 503': (clock) => fivePerSecond(clock, refusal(503)),
	'limits our rate with an unknown error': (clock) => fivePerSecond(clock, FAILURES['JSON-RPC']),
	'limits our rate while the fallback refuses our token': (clock) => fivePerSecond(clock, refusal(429, '1')),
};

function fivePerSecond(clock, answer) {
	let times = [];
	return (_, serve) => {
		times = times.filter((time) => time > clock.now() - 1_000);
		if (times.length >= 5) return answer;
		times.push(clock.now());
		return serve();
	};
}

for (const [what, around] of sweep(1, Object.entries(REFUSALS))) {
	test(`a full node that ${what} costs ten miners no proof, and pages nobody`, SWEPT, async () => {
		const ids = range(10, MINER);
		const fleet = fleetOf(ids);
		const hasFallback = what.includes('fallback');
		const machines = [{ ...fleet.machines[0], fullNodes: hasFallback ? [0, 1] : [0] }];
		using world = await World.start({ ...fleet, machines, startEpoch: challenge - 4 });
		await world.untilHealthy();
		const [first, second] = world.chain.fullNodes;
		if (hasFallback) second.around = async () => ({ status: 401, body: '' });
		first.around = around(first.clock);
		await untilLanded(world, ids, 1, open + 10);
		assert.doesNotMatch(sent(world).join(), /critical/);
		assert.match(sent(world).join(), hasFallback ? /warning chain-permission/ : /warning full-node-unusable/);
	});
}

for (const [how, during] of Object.entries({
	freezes: (serve, end) => end.then(serve),
	'gets HTTP 502 from its proxy': () => FAILURES.HTTP,
})) {
	test(`a full node that ${how} for 35 s in every four minutes only warns`, LONG, async () => {
		// In standby mode the proof is still due late in the deadline, where an outage pages at once.
		using world = await World.start({ ...fleetOf([MINER], 'standby'), startEpoch: challenge - 12 });
		await world.untilHealthy();
		const [fullNode] = world.chain.fullNodes;
		fullNode.around = (_, serve) => {
			const leftMs = 35_000 - (fullNode.clock.now() % 240_000);
			return leftMs > 0 ? during(serve, fullNode.clock.sleep(leftMs)) : serve();
		};
		await world.runTo(close + 2);
		assert.deepEqual(world.chain.faults(MINER), []);
		assert.doesNotMatch(sent(world).join(), /critical/);
		assert.match(sent(world).join(), /warning full-node-unusable/);
	});
}

for (const method of ['StateSearchMsg', 'MpoolGetNonce']) {
	test(`the hung calls of ${method} for 40 miners do not hold up the needed ones`, LONG, async () => {
		const ids = range(40, MINER);
		const miners = ids.map((id) => ({ ...LAYOUT.miners[0], id }));
		using world = await World.start({ ...fleetOf(ids), miners, startEpoch: challenge - 2 });
		breakMethod(world, method, BREAKS.hangs);
		await untilLanded(world, ids, 1, close - 30);
	});
}

test('a fault that begins together with random failures gets a page of its own', LONG, async () => {
	using world = await World.start({ ...LAYOUT, startEpoch: challenge - 40 });
	await world.untilHealthy();
	await inject(world, 'full-node-flaky lotus-1');
	await world.epochs(5);
	await inject(world, 'sender-dismissed f01000');
	await world.epochs(15);
	assert.deepEqual(sent(world).toSorted(), ['firing critical sender-refused', 'firing warning full-node-unusable']);
});

test('without estimates, the mesh does not pay for a partition that another sender has put into the head', async () => {
	using world = await World.start({ ...LAYOUT, startEpoch: challenge - 4 });
	await world.runTo(open + 3);
	await pushPost(world, MINER, 1);
	breakMethod(world, 'GasEstimateMessageGas');
	await world.runTo(open + 12);
	await assertPaidOnce(world, 1, 3);
});

for (const method of sweep(1, ['GasEstimateMessageGas', 'WalletHas'])) {
	test(`a failing ${method} warns once, and the miner stays safe`, SWEPT, async () => {
		using world = await World.create({ ...LAYOUT, startEpoch: challenge - 30 });
		breakMethod(world, method);
		await world.machine('one').start();
		await world.epochs(24);
		assert.deepEqual(sent(world), ['firing warning full-node-unusable']);
		assert.deepEqual(await statesOf(world), ['safe']);
	});
}

test('without estimates, a refused proof is paid for twice, and sent again after the repair', async () => {
	using world = await World.start({ ...LAYOUT, startEpoch: open - 6 });
	const { chain } = world;
	const paid = async () => (await chain.call('Filecoin.StateGetActor', chain.senderOf(MINER), [])).Nonce;
	breakMethod(world, 'GasEstimateMessageGas');
	const repair = await inject(world, 'sender-dismissed f01000');
	await world.runTo(open + 36);
	assert.equal(await paid(), 2 * 3);
	await repair();
	await untilLanded(world, [MINER], 1, open + 46);
});

test('a recovery is declared without estimates, and a blocked one pages with the time to its cutoff', async () => {
	const cutoff = epochsOf(3).open - 70;
	const miners = [{ id: MINER, deadlines: { 3: range(6) }, partitionSectors: 2 }];
	using world = await World.start({ ...LAYOUT, miners, startEpoch: cutoff - 60 });
	await world.epochs(4);
	const isBroken = new Set(['GasEstimateMessageGas', 'MpoolPush']);
	world.chain.fullNodes[0].around = (method, serve) => (isBroken.has(method) ? BREAKS.fails() : serve());
	await world.chain.call('Devnet.FaultSectors', 'f01000', [0, 4]);
	const page = await world.until(
		'a page',
		() => world.notifications.find(({ code }) => code.startsWith('submission-')),
		40,
	);
	assert.match(page.text, /A recovery cannot be declared.*Check the full node's log/s);
	assert.equal(page.epoch + page.epochsLeft, cutoff);
	isBroken.delete('MpoolPush');
	await world.runTo(cutoff);
	assert.deepEqual((await world.chain.call('Devnet.Stats')).recoveries, { declared: 1, repeated: 0, failed: 0 });
	assert.equal(String(await world.chain.call('Filecoin.StateMinerRecoveries', 'f01000', null)), '0,4');
});

test('a signed message is pushed again although no view can be read', async () => {
	using world = await World.start({ ...fleetOf([MINER, MINER + 1]), startEpoch: open - 6 });
	const broken = new Set(['MpoolPush']);
	world.chain.fullNodes[0].around = (method, serve) => (broken.has(method) ? BREAKS.fails() : serve());
	await world.runTo(open + 5);
	broken.add('StateGetActor').add('StateMinerProvingDeadline');
	await world.epochs(12);
	broken.delete('MpoolPush');
	await untilLanded(world, [MINER, MINER + 1], 1, open + 22);
});

test('a sector list that takes a minute costs no proof', async () => {
	using world = await World.start({ ...LAYOUT, startEpoch: challenge - 2 });
	breakMethod(world, 'StateMinerSectors', (serve) => world.chain.fullNodes[0].clock.sleep(60_000).then(serve));
	await untilLanded(world, [MINER], 1, open + 8);
	assert.deepEqual(sent(world), []);
});

for (const [sickness, count, mode, text] of sweep(1, [
	['fails-slowly', 1, 'active', /fails some calls/],
	['fails-slowly', 40, 'standby', /fails some calls/],
	['answers-slowly', 1, 'standby', /is slow/],
	['answers-slowly', 40, 'active', /is slow/],
	['limits-rate', 40, 'active', /limits our rate/],
	['limits-rate-with-retry-after', 40, 'standby', /limits our rate/],
])) {
	test(`a full node that ${sickness} costs ${count} ${mode} miners no proof, and warns once`, SWEPT, async () => {
		const ids = range(count, MINER);
		const fleet = fleetOf(ids, mode);
		const miners = fleet.miners.map((miner, periodOffset) => ({ ...miner, periodOffset }));
		using world = await World.start({ ...fleet, miners, startEpoch: challenge - 12 });
		await world.untilHealthy();
		await inject(world, `full-node-flaky lotus-1 ${sickness}`);
		for (const [offset, id] of ids.entries()) await untilLanded(world, [id], 1, close + offset);
		const warnings = world.notifications.filter(({ code }) => code === 'full-node-unusable');
		assert.deepEqual(
			warnings.map(({ severity }) => severity),
			['warning'],
		);
		assert.match(warnings[0].text, text);
		assert.doesNotMatch(sent(world).join(), /critical/);
		if (mode === 'active') assert.equal(world.notifications.length, 1, sent(world).join());
	});
}

test('a full node that fails slowly for an hour gives 40 active miners only its one warning', LONG, async () => {
	const ids = range(40, MINER);
	const fleet = fleetOf(ids);
	const miners = fleet.miners.map((miner, periodOffset) => ({ ...miner, periodOffset }));
	using world = await World.start({ ...fleet, miners, startEpoch: challenge - 12 });
	await world.untilHealthy();
	failAtRandom(world.chain.fullNodes[0], 500, [FAILURES['JSON-RPC']], 10_000);
	for (const [offset, id] of ids.entries()) await untilLanded(world, [id], 1, close + offset);
	await world.runTo(close + ids.length);
	assert.deepEqual(sent(world), ['firing warning full-node-unusable']);
});

for (const mode of ['active', 'standby']) {
	test(`28 partitions of one deadline land in ${mode} mode although each answer takes 10 s`, LONG, async () => {
		const machines = [{ ...LAYOUT.machines[0], disks: { '/disk': { [MINER]: range(56) } }, slots: 8 }];
		const miners = [{ id: MINER, mode, deadlines: { 1: range(56) }, partitionSectors: 2 }];
		using world = await World.start({ ...LAYOUT, machines, miners, startEpoch: challenge - 12 });
		await world.untilHealthy();
		await inject(world, 'full-node-flaky lotus-1 answers-slowly');
		await untilLanded(world, [MINER], 1);
		await assertPaidOnce(world, 1, 28);
		assert.doesNotMatch(sent(world).join(), /critical/);
	});
}

test('a proof that stays in the mpool of a slow full node still pages before the close', LONG, async () => {
	using world = await World.start({ ...LAYOUT, startEpoch: challenge - 12 });
	await world.untilHealthy();
	await inject(world, 'full-node-flaky lotus-1 answers-slowly');
	await world.runTo(open);
	await world.chain.call('Devnet.SetBaseFee', '1000000000000');
	await world.runTo(close - 15);
	assert.ok(!world.chain.hasLanded(MINER, 1));
	const { incidents } = await world.machine('one').get('/alerts');
	assert.ok(incidents.some(({ code }) => code === 'deadline-at-risk'));
});

test('a batch that standby holds for a lost sector still lands through a slow full node', LONG, async () => {
	const machines = [{ ...LAYOUT.machines[0], disks: { '/disk': { [MINER]: range(5) } } }];
	using world = await World.start({ ...fleetOf([MINER], 'standby'), machines, startEpoch: challenge - 12 });
	await inject(world, 'full-node-flaky lotus-1 answers-slowly');
	await world.runTo(close + 2);
	assert.deepEqual(world.chain.faults(MINER), [5]);
});

test('two full nodes that both fail slowly cost no proof, and page nobody', LONG, async () => {
	const machines = [{ ...LAYOUT.machines[0], fullNodes: [0, 1] }];
	using world = await World.start({ ...LAYOUT, machines, startEpoch: challenge - 12 });
	await world.untilHealthy();
	for (const name of ['lotus-1', 'lotus-2']) await inject(world, `full-node-flaky ${name} fails-slowly`);
	await untilLanded(world, [MINER], 1, close - 30);
	assert.doesNotMatch(sent(world).join(), /critical/);
});

for (const [permille, kind] of [
	[500, 'HTTP'],
	[500, 'JSON-RPC'],
	[20, 'HTTP'],
	[20, 'JSON-RPC'],
]) {
	test(`${permille / 10}% of all calls get ${kind} errors, which costs no proof and warns once`, LONG, async () => {
		using world = await World.start({ ...LAYOUT, startEpoch: challenge - 12 });
		await world.untilHealthy();
		const repair = failAtRandom(world.chain.fullNodes[0], permille, [FAILURES[kind]]);
		await world.runTo(open);
		await untilLanded(world, [MINER], 1, open + 8);
		assert.deepEqual(await statesOf(world), ['safe']);
		await world.runTo(close);
		await assertPaidOnce(world, 1, 3);
		assert.deepEqual(sent(world), ['firing warning full-node-unusable']);
		assert.match(world.notifications[0].text, /load balancer, list each daemon/);
		repair();
		await world.until('the warning ends', () => world.notifications[1]?.status === 'resolved', 70);
	});
}

for (const [permille, kind, afterMs, hasDeadFallback] of [
	[950, 'JSON-RPC', 0, true],
	[950, 'HTTP', 0, false],
	[950, 'HTTP', 10_000, false],
	[990, 'HTTP', 0, true],
	[990, 'JSON-RPC', 0, false],
]) {
	const fault = `${permille / 10}% of all calls get ${kind} errors in ${afterMs} ms`;
	test(`while ${fault}${hasDeadFallback ? ' and the fallback is down' : ''}, no miner is safe`, LONG, async () => {
		const machines = [{ ...LAYOUT.machines[0], fullNodes: hasDeadFallback ? [0, 1] : [0] }];
		using world = await World.start({ ...LAYOUT, machines, startEpoch: challenge - 100 });
		await world.untilHealthy();
		if (hasDeadFallback) world.chain.fullNodes[1].kill();
		const repair = failAtRandom(world.chain.fullNodes[0], permille, [FAILURES[kind]], afterMs);
		await world.until('a page', () => sent(world).join().includes('firing critical'), 20);
		await world.find(async () => assert.notDeepEqual(await statesOf(world), ['safe']), 50);
		assert.equal(sent(world).filter((one) => one.includes('critical')).length, 1, sent(world).join());
		repair();
		await world.until('the miner is safe', async () => (await statesOf(world)).join() === 'safe', 20);
	});
}
