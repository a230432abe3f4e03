import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { LotusChain } from '../../../../../src/io/chain/lotus-chain.ts';
import { parseConfig } from '../../../../../src/node/base/config/config.ts';
import { Tasks } from '../../../../../src/node/base/runtime/tasks.ts';
import { startFullNodeChecks, TOKEN_CHECK_MS } from '../../../../../src/node/proving/chain/full-node-checks.ts';
import { requiredPermission } from '../../../../../src/node/proving/chain/wallets.ts';
import { recordedAlarms } from '../../../../support/alarms.ts';
import { startChain } from '../../../../support/chain-bench.ts';
import { BENCH_MINER } from '../../../../support/devnet-bench.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { silentLog } from '../../../../support/silent-log.ts';
import { until } from '../../../../support/until.ts';
import { block, setGateway } from './full-nodes.ts';

const submitter = (wallet: string) => `[submitter]\nminers = [{ miner = "f01000", wallet = "${wallet}" }]`;

/** Watches a token with the given permission, and resolves after the first check. */
async function watch(t: TestContext, section: string, granted: 'invalid' | 'read' | 'write' | 'sign') {
	const { devnet, ports, close } = await startChain(BENCH_MINER);
	const file = { token: granted === 'invalid' ? 'expired' : devnet.tokens[granted] };
	const chain = new LotusChain(ports, { endpoints: [{ url: devnet.url, ...file, readToken: async () => file.token }] });
	t.after(() => Promise.all([chain.close(), close()]));
	const { alarms, changes } = recordedAlarms();
	const clock = new ManualClock();
	const config = parseConfig(`[chain]\nurl = "${devnet.url}"\n${section}`, 'config.toml');
	const tasks = new Tasks({ clock, alarms, log: silentLog });
	t.after(() => tasks[Symbol.dispose]());
	startFullNodeChecks({ chain, tasks, alarms, tokenFiles: () => ['/etc/my token'] }, () => requiredPermission(config));
	const nextCheck = () => {
		clock.advance(TOKEN_CHECK_MS);
		return until('the check has run', () => clock.timers === 2);
	};
	await nextCheck();
	return { devnet, chain, file, alarms, changes, nextCheck };
}

for (const [who, section, granted, needed] of [
	['a chain node', '', 'invalid', 'read'],
	['a key-file submitter', submitter('key'), 'read', 'write'],
	['a submitter that signs in the full node', submitter('node'), 'write', 'sign'],
] as const) {
	test(`${who} raises an alarm until its token file grants ${needed}`, async (t) => {
		const { devnet, file, alarms, changes, nextCheck } = await watch(t, section, granted);
		assert.equal(alarms.list()[0]?.facts['permission'], needed);
		assert.ok(!JSON.stringify(alarms.list()).includes(devnet.tokens.read));
		file.token = devnet.tokens[needed];
		await nextCheck();
		await nextCheck();
		assert.deepEqual(changes, [`+chain-permission ${devnet.url}`, `-chain-permission ${devnet.url}`]);
	});
}

test('an outage of the full node neither raises nor clears the alarm', async (t) => {
	for (const [granted, active] of [
		['read', 1],
		['write', 0],
	] as const) {
		const { devnet, alarms, nextCheck } = await watch(t, submitter('key'), granted);
		await devnet.close();
		await nextCheck();
		assert.equal(alarms.list().length, active);
	}
});

test('a changed token file is used only if it works, and is a warning otherwise', async (t) => {
	const { devnet, chain, file, alarms, nextCheck } = await watch(t, submitter('key'), 'write');
	for (const token of ['expired', devnet.tokens.read]) {
		file.token = token;
		await nextCheck();
		const [{ facts }] = alarms.list();
		assert.equal(facts.severity, 'warning');
		assert.match(facts.advice, /`lotus auth create-token --perm write > '\/etc\/my token'`/);
		assert.deepEqual(await chain.permissions(), ['read', 'write']);
	}
	file.token = devnet.tokens.sign;
	await nextCheck();
	assert.deepEqual(alarms.list(), []);
	assert.deepEqual(await chain.permissions(), ['read', 'write', 'sign']);
});

test('a sole full node that is a gateway raises a critical alarm that names the missing methods', async (t) => {
	const { devnet, alarms, nextCheck } = await watch(t, submitter('node'), 'sign');
	const checkAs = async (isGateway) => {
		await setGateway(devnet, isGateway);
		await nextCheck();
		await nextCheck();
	};
	await checkAs(true);
	const methods =
		'StateMinerPartitions,StateMinerSectors,StateGetRandomnessFromBeacon,StateGetRandomnessFromTickets,WalletSignMessage';
	assert.partialDeepStrictEqual(alarms.list(), [
		{ code: 'full-node-unusable', facts: { methods, severity: 'critical' } },
	]);
	await checkAs(false);
	assert.deepEqual(alarms.list(), []);
});

for (const method of ['GasEstimateMessageGas', 'GasEstimateGasPremium', 'ChainGetMessagesInTipset']) {
	test(`a submitter warns while a proxy blocks ${method}`, async (t) => {
		const blocked = block(t, method);
		const { alarms, nextCheck } = await watch(t, submitter('key'), 'write');
		await nextCheck();
		const [{ code, facts }] = alarms.list();
		assert.deepEqual([code, facts['methods'], facts['severity'] === 'critical'], ['full-node-unusable', method, false]);
		assert.match(facts['reason'], /Proofs still land/);
		blocked.restore();
		await nextCheck();
		assert.deepEqual(alarms.list(), []);
	});
}
