/** A reload moves a node between two full nodes, each of which mines its own copy of the chain. */

import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { limits } from '../../../../../src/domain/limits.ts';
import { LotusChain } from '../../../../../src/io/chain/lotus-chain.ts';
import { parseConfig } from '../../../../../src/node/base/config/config.ts';
import { LiveConfig } from '../../../../../src/node/base/config/reload/live-config.ts';
import { followChainSettings } from '../../../../../src/node/proving/chain/chain-settings.ts';
import { LoanFile } from '../../../../../src/node/proving/chain/loan-file.ts';
import { startChain } from '../../../../support/chain-bench.ts';
import { BENCH_MINER } from '../../../../support/devnet-bench.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';
import { until } from '../../../../support/until.ts';
import { block } from './full-nodes.ts';

async function setup(t: TestContext, section = '') {
	const benches = [await startChain(BENCH_MINER), await startChain(BENCH_MINER)];
	const [first, second] = benches.map(({ devnet }) => devnet);
	const folder = temporaryFolder('poster-chain-settings-', t);
	const permission = section === '' ? 'read' : 'sign';
	const saveToken = (name, token) => writeFile(join(folder, name), token, { mode: 0o600 });
	await Promise.all([saveToken('0', first.tokens[permission]), saveToken('1', second.tokens[permission])]);
	const entry = (devnet) => `url = "${devnet.url}", token_file = "${devnet === first ? 0 : 1}"`;
	const configOf = (main, ...others) =>
		parseConfig(
			`chain = { ${entry(main)}, fallback = [${others.map((other) => `{ ${entry(other)} }`).join()}] }\n${section}`,
			join(folder, 'config.toml'),
		);
	const { ports } = benches[0];
	const chain = new LotusChain(ports, { endpoints: [{ url: first.url, token: first.tokens.read }] });
	const network = await chain.networkName();
	const seen = { head: undefined, subscriptions: 0 };
	const following = (async () => {
		for await (const heads of chain.heads(t.signal)) {
			seen.head = heads.at(-1).tipSet;
			if (heads[0].type === 'current') seen.subscriptions++;
		}
	})();
	t.after(() => Promise.all([chain.close(), following, ...benches.map(({ close }) => close())]));
	const settings = new LiveConfig(configOf(first));
	const loanFile = await LoanFile.open(folder);
	followChainSettings(
		{ ...ports, loanFile, settings, chain, roster: () => ({ network }), head: () => seen.head },
		() => {},
	);
	const follows = async ({ node }, tipSets = 1) => {
		for (let i = 0; i < tipSets; i++) await node.mine();
		await until('its head arrives', () => seen.head?.key.join() === node.chain.head.cid);
		assert.equal((await chain.head()).key.join(), node.chain.head.cid, 'reads go to the same full node');
	};
	await follows(first);
	return { first, second, chain, seen, saveToken, follows, reload: (...nodes) => settings.apply(configOf(...nodes)) };
}

test('heads and reads move to the new full node, and an unchanged config keeps the subscription', async (t) => {
	const { first, second, chain, seen, follows, reload } = await setup(t);
	assert.deepEqual((await reload(first)).applied, []);
	await follows(first);
	assert.equal(seen.subscriptions, 1);
	assert.deepEqual((await reload(first, second)).applied, ['chain.fallback']);
	assert.equal(chain.hasFallback, true);
	await reload(second);
	await follows(second, 5);
});

test('a full node that is syncing may be added, but cannot replace a working one', async (t) => {
	const { first, second, follows, reload } = await setup(t);
	await follows(first, limits.chainStallEpochs + 1);
	await assert.rejects(reload(second), /can take over: the best is at epoch/);
	await follows(first);
	await reload(second, first);
	await follows(first);
});

test('a new full node must answer, but one that is already listed may be down', async (t) => {
	const { first, second, follows, reload } = await setup(t);
	await reload(first, second);
	await second.close();
	await reload(second, first);
	await follows(first);
	await assert.rejects(reload(second), /can take over: none answers/);
	await reload(first);
	await assert.rejects(reload(first, second), { code: 'chain-unreachable' });
});

test('a token file is read again, and a refused token changes nothing', async (t) => {
	const { first, saveToken, follows, reload } = await setup(t);
	await saveToken('0', 'a.b.c');
	await assert.rejects(reload(first), { code: 'chain-permission' });
	await follows(first);
	await saveToken('0', first.tokens.write);
	assert.deepEqual((await reload(first)).applied, ['chain.token_file']);
	await follows(first);
});

test('a submitter may add a full node whose proxy hides the market', async (t) => {
	const { first, second, reload } = await setup(t, '[submitter]\nwallets = ["node"]');
	const blocked = block(t, 'ChainGetMessagesInTipset');
	assert.ok((await reload(first, second)).applied.includes('chain.fallback'));
	assert.ok(blocked.calls.some(({ arguments: [{ method }] }) => method === 'ChainGetMessagesInTipset'));
});
