import assert from 'node:assert/strict';
import { test } from 'node:test';
import { peerOf } from '../../../../src/core/membership/index.ts';
import { ROSTER_SPREAD_MS } from '../../../../src/core/membership/peers.ts';
import { hex32 } from '../../../../src/domain/ids.ts';
import { CoreBench, idleRecord as record } from '../../../support/core.ts';

const OTHER = hex32('99'.repeat(32));

function mesh() {
	const bench = new CoreBench({ self: ['prover'], a: ['prover'], b: ['prover'] });
	let sequence = 0;
	const reports = (name, change = {}) => bench.receiveAs(name, { kind: 'rec', body: record(change) }, 1, ++sequence);
	const isRaised = () => bench.state.alarms.values().some(({ alarm }) => alarm.code === 'roster-conflict');
	return { bench, reports, isRaised };
}

test('roster-conflict clears when the last peer takes this roster, or when this node takes theirs', () => {
	const { bench, reports, isRaised } = mesh();
	for (const name of ['a', 'b']) reports(name, { rosterHash: OTHER });
	reports('a');
	assert.equal(isRaised(), true);
	reports('b');
	assert.equal(isRaised(), false);
	reports('a', { rosterHash: OTHER });
	bench.give({ type: 'roster', roster: bench.state.roster.roster, hash: OTHER });
	assert.equal(isRaised(), false);
});

test('a roster of another version is a conflict only if a running peer keeps it', () => {
	const { bench, reports, isRaised } = mesh();
	const other = { rosterVersion: 7, rosterHash: OTHER };
	reports('a', other);
	bench.now += 10 * ROSTER_SPREAD_MS;
	for (let ms = 0; ms <= ROSTER_SPREAD_MS; ms += 5_000) {
		assert.equal(isRaised(), false);
		reports('a', other);
		bench.now += 5_000;
	}
	assert.equal(isRaised(), true);
});

test('the core follows the node to a roster of a lower version', () => {
	const { bench } = mesh();
	const { roster, hash } = bench.state.roster;
	bench.give({ type: 'roster', roster: { ...roster, version: 9 }, hash: OTHER });
	bench.give({ type: 'roster', roster: { ...roster, version: 2 }, hash });
	assert.equal(bench.state.roster.roster.version, 2);
});

test("a peer's other roster is pulled at once, even if its version is lower", () => {
	const { bench, reports } = mesh();
	bench.give({ type: 'roster', roster: { ...bench.state.roster.roster, version: 9 }, hash: OTHER });
	peerOf(bench.state, bench.id('a')).connected = true;
	bench.state.sync.nextAt = Number.MAX_SAFE_INTEGER;
	const asked = [...reports('a'), ...bench.second()].find(({ type }) => type === 'sync');
	const digest = { ...asked.digest, rosterVersion: 1, rosterHash: record().rosterHash };
	const effects = bench.give({ type: 'sync-answered', peer: bench.id('a'), digest });
	assert.equal(effects.find(({ type }) => type === 'pull').pull.roster, true);
});
