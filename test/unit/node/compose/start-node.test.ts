import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { startDevnet } from '../../../../src/devnet/devnet.ts';
import { LotusChain } from '../../../../src/io/chain/lotus-chain.ts';
import { loadConfig } from '../../../../src/node/base/config/config.ts';
import { openHome } from '../../../../src/node/base/home/home.ts';
import { loadRoster } from '../../../../src/node/base/membership/roster-file.ts';
import { openServices } from '../../../../src/node/compose/services.ts';
import { runNode } from '../../../../src/node/compose/start-node.ts';
import { EventSources } from '../../../../src/node/monitoring/observations/history/event-sources.ts';
import { OutcomeObserver } from '../../../../src/node/monitoring/observations/history/observer.ts';
import { HealthMonitor } from '../../../../src/node/monitoring/observations/sectors/monitor.ts';
import { AttemptLog } from '../../../../src/node/operations/claims/attempts.ts';
import { AutomaticRecovery } from '../../../../src/node/operations/recovery/automatic.ts';
import { FundsWatch } from '../../../../src/node/operations/recovery/funds-watch.ts';
import { Wallets } from '../../../../src/node/proving/chain/wallets.ts';
import { BENCH_MINER, SHORT_POLICY } from '../../../support/devnet-bench.ts';
import { TagVerifier } from '../../../support/fakes/tag-verifier.ts';
import { configured, found, succeeds } from '../../../support/founder.ts';
import { silentLog as log } from '../../../support/silent-log.ts';
import { until } from '../../../support/until.ts';

/** A node in this process that follows an embedded chain and is the submitter of f01000. It has no workers. */
async function startSubmitter(t) {
	const root = await mkdtemp(join(tmpdir(), 'poster-start-'));
	await found(join(root, 'home'), '--name', 'a');
	await succeeds('roster', 'set', 'a', '--roles', 'chain,submitter', '--home', join(root, 'home'));
	await configured(join(root, 'home'));
	const home = await openHome(join(root, 'home'));
	const stack = new AsyncDisposableStack();
	const end = new AbortController();
	const config = { ...(await loadConfig(home.paths.config)), logLevel: 'silent' };
	const options = { home, config, bootstrap: [], version: '0.3.0', signal: end.signal };
	const services = await openServices(options, stack);
	const { clock, metrics } = services;
	const verifier = new TagVerifier();
	const devnet = await startDevnet(
		{ miners: [{ ...BENCH_MINER, id: 1000 }], policy: SHORT_POLICY, running: false, networkName: 'testing' },
		{ clock, log, verifier },
	);
	stack.defer(() => devnet.close());
	const endpoints = [{ url: devnet.url, token: devnet.tokens.admin }];
	const chain = new LotusChain({ clock, log, metrics }, { endpoints });
	stack.defer(() => chain.close());
	const roles = {
		chain: { url: devnet.url, fallback: [] },
		submitter: { miners: [{ miner: 1000, wallet: 'node' }], maxFeeFil: 0n },
	};
	const { roster } = await loadRoster(home);
	const wallet = await Wallets.open(roles.submitter, roster, home.identity.id, { chain, verifier, log });
	// Recovery runs only for a miner whose key the node has.
	t.mock.method(wallet, 'signs', () => true);
	const node = await runNode(
		{ ...options, config: { ...config, ...roles } },
		{ ...services, chain, wallet, workers: { ...services.workers, verifier } },
		stack,
	);
	t.after(async () => {
		end.abort();
		await node.ended;
		await rm(root, { recursive: true });
	});
	const { token } = JSON.parse(await readFile(home.paths.control, 'utf8'));
	const call = (path, method = 'GET') =>
		fetch(node.controlUrl + path, { method, headers: { authorization: `Bearer ${token}` } });
	return { node, devnet, call };
}

test('a node that is stopped during its last startup step does not run', async () => {
	const reason = new Error('stopped');
	await assert.rejects(runNode({ signal: AbortSignal.abort(reason) }, {}, new AsyncDisposableStack()), reason);
});

test('a bug in health, history, recovery or an event listener raises task-failed, and the node goes on', async (t) => {
	const bug = () => {
		throw new TypeError('a bug');
	};
	const broken = {
		'health/f01000': t.mock.method(HealthMonitor.prototype, 'poll', async () => bug()),
		'history/save': t.mock.method(EventSources.prototype, 'save', async () => bug()),
		'history/chain': t.mock.method(OutcomeObserver.prototype, 'watchChain', bug),
		'history/events': t.mock.method(OutcomeObserver.prototype, 'onEvent', bug),
		'claims/events': t.mock.method(AttemptLog.prototype, 'onEvent', bug),
		funds: t.mock.method(FundsWatch.prototype, 'update', async () => bug()),
		'recovery/f01000': t.mock.method(AutomaticRecovery.prototype, 'run', async () => bug()),
	};
	const { node, devnet, call } = await startSubmitter(t);
	await Promise.race([
		node.ended.then(() => assert.fail('the node stopped')),
		until('every task is retried', async () => {
			await devnet.node.mine();
			return Object.values(broken).every(({ mock }) => mock.callCount() >= 2);
		}),
	]);
	const { alarms, chain } = await (await call('/status')).json();
	const failing = alarms.filter(({ code }) => code === 'task-failed').map(({ subject }) => subject);
	assert.deepEqual([failing.sort(), chain], [Object.keys(broken).sort(), 'following']);
});
