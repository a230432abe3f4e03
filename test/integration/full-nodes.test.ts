/** The checks of the full node at a node's start. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startDevnet } from '../../src/devnet/devnet.ts';
import { withoutSender } from '../../src/domain/roster.ts';
import { parseConfig } from '../../src/node/base/config/config.ts';
import { openFullNode } from '../../src/node/proving/chain/open-full-node.ts';
import { BENCH_MINER, MINER } from '../support/devnet-bench.ts';
import { TagVerifier } from '../support/fakes/tag-verifier.ts';
import { memoryMetrics } from '../support/memory-metrics.ts';
import { silentLog } from '../support/silent-log.ts';
import { systemClock } from '../support/system-clock.ts';

const NETWORK = 'testing';

test('a full node on another network, or a refused token, stops only a node that serves no other system', async (t) => {
	const ports = { clock: systemClock, log: silentLog, metrics: memoryMetrics(), verifier: new TagVerifier() };
	const devnet = await startDevnet({ miners: [BENCH_MINER], networkName: NETWORK, running: false }, ports);
	t.after(() => devnet.close());
	const { url, tokens, workers } = devnet;
	const open = async (token, network, miner, more = '') => {
		await using stack = new AsyncDisposableStack();
		const config = parseConfig(`[chain]\nurl = "${token}:${url}"\n${more}`, 'config.toml');
		const options = {
			config,
			home: { identity: { id: 'self' }, paths: { root: '/nonexistent' } },
			signal: new AbortController().signal,
		};
		return (await openFullNode(options, { network, miners: [miner], peers: [] }, ports, stack)).blockDelaySeconds;
	};
	const sending = { miner: MINER, sender: workers.get(MINER).address };
	for (const [token, network, code] of [
		[tokens.read, 'elsewhere', 'chain-network'],
		['not.a.token', NETWORK, 'chain-permission'],
	]) {
		await assert.rejects(open(token, network, sending), { code });
		assert.equal(await open(token, network, sending, '[curio]'), undefined);
		assert.equal(await open(token, network, withoutSender(MINER)), undefined);
	}
});
