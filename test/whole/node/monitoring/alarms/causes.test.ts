/**
 * While one fault costs f01000 a deadline, a second one strikes a part that this deadline does not need. Whatever the
 * operator then reads about that loss must be what the first fault alone would give.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isFaulty } from '../../../../../src/node/monitoring/alarms/faults.ts';
import { groupsOf } from '../../../../../src/node/monitoring/alarms/group.ts';
import { epochsOf } from '../../../../sim/whole/steps/deadline-steps.ts';
import { CHAIN, inject, SECTOR_BYTES, startHealthy } from '../../../../sim/whole/steps/monitored.ts';
import { json, run } from '../../../../sim/whole/steps/operator-steps.ts';
import { SWEPT, sweep } from '../../../../support/sweep.ts';

const { challenge, open, close } = epochsOf(2);

const store = (name, miner, sectors) => ({ name, roles: ['storage'], disks: { [`/${name}`]: { [miner]: sectors } } });

/** The roster lets every storage node serve both miners, as it does by default. */
const MACHINES = [
	{ ...CHAIN, hasRecord: true },
	store('another', 1001, [1, 2]),
	store('later', 1000, [5, 6]),
	store('needed', 1000, [1, 2, 3, 4]),
	{ name: 'gpu', roles: ['prover'], miners: [1000] },
	{ name: 'foreign', roles: ['prover'], miners: [1001] },
	{ name: 'idle', roles: ['bootstrap'] },
];

/** `sectors` is the number that the fault puts at risk. */
const FIRST = {
	'storage-killed needed': { code: 'member-down', sectors: 4, cause: /^A member is down: needed\.$/ },
	'disk-emptied /needed': { code: 'sectors-at-risk', sectors: 4, cause: /^Sectors cannot be proven: f01000 needed:/ },
	'sector-deleted /needed f01000': { code: 'sectors-at-risk', sectors: 1, cause: /^Sectors cannot .* Sector 1: / },
	'disk-unreadable /needed': { code: 'storage-unavailable', sectors: 4, cause: /^A storage path .*: \/needed on/ },
	'prover-killed gpu': { code: 'member-down', sectors: 6, cause: /^A member is down: gpu\.$/ },
	'sender-empty f01000': { code: 'sender-refused', sectors: 6, cause: /^A sender cannot submit proofs/ },
	'caller-underpays f01000': { code: 'deadline-at-risk', sectors: 4, cause: /waits in the mpool/, mode: 'shadow' },
};

/** `miners` are those that it puts at risk by itself. */
const SECOND = {
	'storage-killed another': { miners: ['f01001'] },
	'drained idle': { miners: [] },
	'drained foreign': { miners: ['f01001'] },
	'disk-unreadable /another': { miners: ['f01001'] },
	// It has sectors of the same miner, but of another deadline.
	'storage-killed later': { miners: ['f01000'] },
};

async function strike(world, fault) {
	const [kind, name] = fault.split(' ');
	if (kind === 'drained') await run(world.machine(name), 'stop --drain');
	else await inject(world, fault);
}

/** The first cases have each fault once. The second fault comes first in every other case. */
const [firsts, seconds] = [Object.keys(FIRST), Object.keys(SECOND)];
const CASES = seconds.flatMap((_, shift) =>
	firsts.map((first, index) => ({
		first,
		second: seconds[(index + shift) % seconds.length],
		isSecondEarlier: (index + shift) % 2 === 0,
	})),
);

for (const { first, second, isSecondEarlier } of sweep(1, CASES)) {
	test(`the loss from ${first} is not blamed on ${second}`, SWEPT, async () => {
		const { code, sectors, cause, mode } = FIRST[first];
		const miners = [
			{ id: 1000, mode, deadlines: { 2: [1, 2, 3, 4], 20: [5, 6] } },
			{ id: 1001, deadlines: { 30: [1, 2] } },
		];
		const machines = MACHINES.map((one) => ({ ...one, hasRecord: one.hasRecord && mode !== undefined }));
		using world = await startHealthy(machines, { miners, ...(mode && { caller: 'lotus' }) });
		const chain = world.machine('chain');
		const unrelated = new RegExp(`\\b${second.split(/ \/?/)[1]}\\b`);
		await world.warpTo(challenge - 8);
		for (const fault of isSecondEarlier ? [second, first] : [first, second]) {
			await strike(world, fault);
			await world.epochs(1);
		}
		await world.runTo(open + 8);
		await world.warpTo(close - 22);
		await world.runTo(close - 14);

		const { incidents, verdicts } = await chain.get('/alerts');
		const atRisk = verdicts.filter(({ state }) => state === 'at-risk');
		assert.deepEqual(new Set(atRisk.map(({ miner }) => miner)), new Set(['f01000', ...SECOND[second].miners]));
		if (!SECOND[second].miners.includes('f01000')) {
			assert.deepEqual([atRisk[0].cause, atRisk[0].powerBytes / SECTOR_BYTES], [code, sectors]);
			assert.doesNotMatch(`${atRisk[0].reason} ${atRisk[0].advice}`, unrelated);
		}
		for (const { causedBy } of incidents.filter(({ deadline }) => deadline === 2))
			assert.doesNotMatch(incidents.find(({ id }) => id === causedBy)?.subject ?? '', unrelated);

		const recorded = async () => (await json(chain, 'history')).rows.find(({ deadline }) => deadline === 2)?.cause;
		await world.runTo(close + 8);
		const text = await world.until('the cause is recorded', recorded);
		assert.match(text, cause);
		assert.doesNotMatch(text, unrelated);
		for (const line of world.notifications.flatMap(({ text }) => text.match(/^Caused by: .*/m) ?? []))
			assert.doesNotMatch(line, unrelated);
		// The alarm that heads the lost power is not the second fault, although both may be only warnings by now.
		const groups = groupsOf((await chain.get('/alerts')).incidents);
		const { cause: head } = groups.find((group) => [group.cause, ...group.consequences].some(isFaulty));
		if (SECOND[second].miners.length === 0) assert.doesNotMatch(head.subject, unrelated);
		assert.notDeepEqual(world.chain.faults(1000), []);
	});
}
