/** The report of `roster miner`, from members that answer with the real check. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Hono } from 'hono';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import { PosterError } from '../../../../../src/domain/errors.ts';
import { WINDOW_TYPES } from '../../../../../src/domain/proofs/parameters.ts';
import { serveMinerRoles } from '../../../../../src/node/operations/roles/miner-roles.ts';
import { serveRoleChecks } from '../../../../../src/node/operations/roles/role-check.ts';
import { roleFaults } from '../../../../../src/node/operations/roles/start.ts';

/** Sleeping takes no time. */
const clock = {
	ms: 0,
	now: () => clock.ms,
	async sleep(ms) {
		clock.ms += ms;
	},
};
const miner = 2000;
const sender = 'f1new';
const SMALL = WINDOW_TYPES['window-32GiB'];
const LARGE = WINDOW_TYPES['window-64GiB'];

/** Each member is able unless its entry says otherwise. The miner has 64 GiB sectors. */
async function report(entries) {
	const members = entries.map(({ name, roles, state = 'up', configured = roles }) => ({
		id: name,
		name,
		roles,
		state,
		slots: 1,
		miners: [],
		profile: { roles: configured, submits: [] },
	}));
	const roster = () => ({ version: 2, miners: [{ miner, sender }], peers: members });
	const handlers = new Map();
	for (const {
		name,
		roles,
		isSilent,
		types = [LARGE],
		slotMiners = null,
		sectors = [1],
		fault = null,
		problems = [],
	} of entries) {
		const parts = {
			roster,
			clock,
			core: {
				config: { proofTypes: types },
				hasRole: (role) => roles.includes(role),
				slots: () => [{ miners: slotMiners, proofTypes: types }],
				holdingsOf: () => Bitfield.of(sectors),
				chainView: () => ({ sender: { address: sender, fault } }),
			},
			chain: roles.includes('chain')
				? { head: async () => ({}), minerInfo: async () => ({ windowPoStProofType: LARGE }) }
				: undefined,
			checkRoles: async () => roleFaults([{ problems }], name),
			wallet: { offers: () => true, checkKey: async () => undefined },
			workers: { verifier: { keys: async () => types.map((proofType) => ({ proofType })) } },
			queries: { handle: (_query, handler) => handlers.set(name, handler) },
		};
		if (!isSilent) serveRoleChecks(parts);
	}
	const ask = async (id, _query, request) =>
		handlers.get(id)?.(request) ?? Promise.reject(new PosterError('query-unknown', 'unknown query'));
	const routes = new Hono();
	const heard = entries.map(({ name, rosterVersion = 2 }) => ({ id: name, isUp: true, record: { rosterVersion } }));
	const core = { view: () => ({ items: [] }), members: () => heard, watchedMiners: () => [] };
	serveMinerRoles({ clock, roster, core, queries: { ask }, control: { routes } }, { list: () => members });
	const response = await routes.request('/roster/miner', { method: 'POST', body: JSON.stringify({ miner }) });
	const { roles } = await response.json();
	const linesOf = ({ ready, faults }) => [...ready, ...faults.map((f) => `${f.member}: ${f.reason}. ${f.advice}`)];
	return Object.fromEntries(roles.map((row) => [row.role, linesOf(row).join('\n')]));
}

test("another sector size is reported for each prover and submitter that lacks the size's files", async () => {
	const { chain, storage, prover, submitter } = await report([
		{ name: 'c', roles: ['chain', 'submitter'], types: [SMALL] },
		{ name: 'small', roles: ['prover'], types: [SMALL] },
		{ name: 'picky', roles: ['prover'], slotMiners: [1000] },
		{ name: 'good', roles: ['prover'] },
	]);
	assert.equal(chain, 'c');
	assert.match(storage, /^null: the roster has no storage node.*roster invite/);
	assert.match(prover, /^good\nsmall: it cannot prove 64GiB.*params fetch --size 64GiB.*\npicky: none of its slots/);
	assert.match(submitter, /^c: it has no verifying key for 64GiB/);
});

test('a member that is down, unconfigured, empty, unfunded or silent does not count', async () => {
	const { storage, submitter } = await report([
		{ name: 'down', roles: ['storage'], state: 'down' },
		{ name: 'bare', roles: ['storage'], configured: [] },
		{ name: 'empty', roles: ['storage'], sectors: [] },
		{ name: 'late', roles: ['storage'], rosterVersion: 1 },
		{ name: 'poor', roles: ['chain', 'submitter'], fault: { reason: 'no funds', advice: 'Fund it.' } },
		{ name: 'mute', roles: ['chain', 'submitter'], isSilent: true },
	]);
	assert.match(storage, /^down: it is down.*\nbare: its config has no \[storage\].*\nempty: it has found no sector/);
	assert.match(storage, /\nempty: .*storage paths.*`poster-node sectors repair --miner f02000`/);
	assert.match(storage, /\nlate: it has not received the roster/);
	assert.match(submitter, /^poor: no funds. Fund it.\nmute: it did not answer/);
});

test('a failed check denies the roles that its alarm would stop, and no others', async () => {
	const failing = (code, subject) => [{ code, subject, facts: { reason: 'it fails', advice: 'Run `fix`.' } }];
	const roles = ['chain', 'prover', 'submitter'];
	const { prover, submitter } = await report([
		{ name: 'spool', roles, problems: failing('spool-unusable', '/spool') },
		{ name: 'wallet', roles, problems: failing('submitter-fails', 'f02000') },
	]);
	assert.match(prover, /^wallet\nspool: it fails\. Run `fix`\.[^\n]*$/);
	assert.match(submitter, /^spool\nwallet: it fails\. Run `fix`\.[^\n]*$/);
});
