import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import { LAST_FAULTS, lastFault } from '../../../../../src/node/monitoring/standby/last-fault.ts';
import { soundEpochs } from '../../../../../src/node/monitoring/standby/soundness.ts';
import { UNKNOWN_SETUP } from '../../../../../src/node/programs/common/setup.ts';
import { storeKey } from '../../../../../src/node/programs/common/workers.ts';
import { fc } from '../../../../support/seeded.ts';

const id = fc.constantFrom('a', 'b', 'c');
// An address can repeat, because each member has its own entry for a machine.
const machine = fc.record({ address: id, isUp: fc.boolean(), stores: fc.option(fc.array(id.map(storeKey))) });
const path = fc.record({ id: fc.option(id), sectors: fc.nat(2), problem: fc.constantFrom(null, null, 'EIO') });
const outage = fc.constantFrom(undefined, { certain: Bitfield.empty, count: 1, isDown: false });
const sources = { core: { epoch: () => 1 }, health: { runningPaths: () => [] }, interruptions: { last: () => {} } };

test('a store is found to be unserved exactly when a search of every machine finds that', async () => {
	const site = fc.record({ machines: fc.array(machine, { maxLength: 4 }), paths: fc.array(path), outage });
	const property = fc.property(site, ({ machines, paths, outage }) => {
		const running = machines.filter(({ isUp }) => isUp);
		const dead = machines.filter(({ address }) => !running.some((one) => one.address === address));
		const isUnserved = ({ id }) => running.every(({ stores }) => stores && !(id && stores.includes(storeKey(id))));
		const lacksStore = paths.some((one) => one.problem === null && one.sectors > 0 && isUnserved(one));
		const expected = lacksStore && (outage !== undefined || dead.some(({ stores }) => stores === null));
		const seen = { machines, outage, summary: { paths }, skips: [], setup: UNKNOWN_SETUP };
		assert.equal(lastFault(sources, seen, undefined)?.cause, expected ? 'unreadable' : undefined);
	});
	await fc.assert(property, { numRuns: 2_000 });
});

/**
 * Each step is an epoch, and the paths that cannot be read in it. `outage` stands for a dead program. Each of those
 * paths has `pathSectors` of the 1,200 due sectors.
 */
function epochsAfter(steps: Record<number, string[]>, costsFewSectors: boolean, pathSectors = 600): number[] {
	let value: object | undefined;
	for (const [epoch, failed] of Object.entries(steps)) {
		const paths = ['/a', '/b'].map((path) => ({ node: 'one', path, problem: failed.includes(path) ? 'EIO' : null }));
		const now = { ...sources, core: { epoch: () => Number(epoch) }, health: { runningPaths: () => paths } };
		const outage = failed.includes('outage') ? { isDown: true } : undefined;
		const counts = { live: 1_200, faulty: 0, recovering: 0, atRisk: failed.length * pathSectors };
		const summary = { epoch: Number(epoch), paths: [], deadlines: [{ challenge: 0, duePartitions: 1, ...counts }] };
		value = lastFault(now, { machines: [], outage, summary, skips: [], setup: UNKNOWN_SETUP }, value);
	}
	const values = { list: (type) => (type === LAST_FAULTS ? [{ subject: '1000', value }] : []) };
	const { soundSince, watchedSince } = soundEpochs(values, [], 1000, costsFewSectors);
	return [soundSince, watchedSince];
}

test('a failed path is a fault of the program only if it costs many sectors', () => {
	assert.deepEqual(epochsAfter({ 10: ['/a'] }, false), [10, 10]);
	assert.deepEqual(epochsAfter({ 10: ['/a'] }, true), [-1, 10]);
});

test('a failed path hides no earlier fault, and the return of many sectors always counts', () => {
	assert.deepEqual(epochsAfter({ 5: ['outage'], 7: [], 10: ['/a'], 12: ['/a', '/b'] }, true), [7, 12]);
	assert.deepEqual(epochsAfter({ 10: ['/a'], 12: [] }, true), [12, 12]);
});

test('the return of a few due sectors is no fault', () => {
	const steps = { 10: ['/a'], 11: ['/a'], 12: [], 13: [] };
	assert.deepEqual(epochsAfter(steps, false, 10), [-1, 12]);
	assert.deepEqual(epochsAfter(steps, false, 11), [12, 12]);
});
