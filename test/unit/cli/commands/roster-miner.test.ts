import assert from 'node:assert/strict';
import { test } from 'node:test';
import { requireWaitingSubmitters } from '../../../../src/cli/commands/roster-miner.ts';
import { requireUpgradedMembers } from '../../../../src/cli/roster/roster-edit.ts';

const paths = { invitations: `${import.meta.dirname}/no-invitations` };

/** The member `old` runs release 0.4. */
function check(roles, pendingProofs) {
	const nodes = [
		{ id: 'new', name: 'new', roles: ['submitter'], miners: [], version: '0.5.0', state: 'up' },
		{ id: 'old', name: 'old', roles, miners: [], version: '0.4.0', state: 'up' },
	];
	const node = { get: async () => ({ nodes }), post: async () => ({ roles: [], pendingProofs }) };
	return requireWaitingSubmitters(
		{ home: { paths, identity: { id: 'new' } }, newest: { roster: { peers: nodes } }, node },
		1000,
	);
}

test('a sender change is refused only while an older submitter would pay for a pending proof again', async () => {
	await assert.rejects(check(['submitter'], 1), { code: 'roster-members-older', message: /, and old would pay/ });
	await check(['submitter'], 0);
	await check(['prover'], 1);
});

test('a change can need a later release than 0.5', async () => {
	const meshOf = (version) => {
		const nodes = [{ id: 'other', name: 'other', version, state: version ? 'up' : 'down' }];
		return {
			home: { paths, identity: {} },
			newest: { roster: { peers: nodes } },
			node: { get: async () => ({ nodes }) },
		};
	};
	await assert.rejects(requireUpgradedMembers(meshOf('0.5.0'), 6), { message: /release 0\.6 .*other \(0\.5\.0\)/ });
	await assert.rejects(requireUpgradedMembers(meshOf(null), 6), { message: /must start once/, advice: /Start each/ });
	for (const version of ['0.6.0', '0.10.1', '1.0.0']) await requireUpgradedMembers(meshOf(version), 6);
});
