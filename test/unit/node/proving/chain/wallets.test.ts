/** The current roster chooses the sender, and a nonce is never used for another address. */

import assert from 'node:assert/strict';
import { chmod, mkdtemp, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { minerAddress } from '../../../../../src/codec/chain/address.ts';
import type { Event } from '../../../../../src/core/api.ts';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import type { PosterError } from '../../../../../src/domain/errors.ts';
import { actorId, attoFil, hex32 } from '../../../../../src/domain/ids.ts';
import { adviceOf } from '../../../../../src/domain/monitoring/setup.ts';
import type { Roster } from '../../../../../src/domain/roster.ts';
import { Submitter } from '../../../../../src/node/proving/chain/submitter.ts';
import { Wallets } from '../../../../../src/node/proving/chain/wallets.ts';
import type { Chain } from '../../../../../src/ports/chain.ts';
import { FakeVerifier } from '../../../../support/fakes/fake-prover.ts';
import { memoryLog } from '../../../../support/memory-log.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';
import { fakeManifest, workOf } from '../../../../support/work-items.ts';
import { lotusKeys } from '../../../../vectors/lotus-keys.ts';

const folder = temporaryFolder('poster-wallets-');
const keyFile = join(folder, 'key');
await writeFile(keyFile, lotusKeys.bls.keyFile, { mode: 0o600 });

const work = workOf(fakeManifest(1, 2));
const { miner } = work;
const own = lotusKeys.bls.address;
const foreign = lotusKeys.secp256k1.address;
const maxFee = attoFil(10n ** 18n);
const rosterOf = (sender: string): Roster => ({ miners: [{ miner, sender }], peers: [] }) as unknown as Roster;
const withoutMiner = { miners: [{ miner: actorId(9), sender: own }], peers: [] } as unknown as Roster;

async function setup(roster = rosterOf(own)) {
	const config = { maxFeeFil: maxFee, miners: [{ miner, wallet: keyFile }] };
	const log = memoryLog();
	const wallet = await Wallets.open(config, roster, 'self', { chain: {} as Chain, verifier: new FakeVerifier(), log });
	const events: Event[] = [];
	const submitter = new Submitter(
		{ chain: {} as Chain, wallet, log: memoryLog() },
		{ sender: () => own, maxFee, enqueue: (event) => void events.push(event) },
	);
	const sign = async (sender: string): Promise<Event | undefined> => {
		const { deadline, partition, proofType, challenge: commitEpoch } = work;
		const commitRandomness = hex32('00'.repeat(32));
		const proof = new Uint8Array(192);
		const params = { deadline, partition, skipped: Bitfield.empty, proofType, proof, commitEpoch, commitRandomness };
		const gas = { limit: 1, feeCap: attoFil(1n), premium: attoFil(1n) };
		const call = { kind: 'submit-post', params };
		await submitter.sign({ type: 'sign', work: work.id, miner, sender, call, nonce: 7, gas });
		return events.pop();
	};
	return { wallet, sign, log };
}

test('a roster change switches the sender', async () => {
	const { wallet, sign } = await setup();
	assert.equal((await sign(own))?.type, 'signed');
	wallet.setRoster(rosterOf(foreign));
	assert.equal(wallet.sender(miner), foreign);
	const refused = { type: 'sign-failed', work: work.id, nonce: 7 };
	assert.deepEqual(await sign(own), { ...refused, code: 'wallet-sender-changed' });
	// This node lacks the new sender's key.
	const { cause, ...failure } = await sign(foreign);
	assert.deepEqual(failure, { ...refused, code: 'wallet-no-key' });
	assert.match(adviceOf(cause, {}), new RegExp(`^Export the key to FILE.*\`lotus wallet export ${foreign}\``));
	await writeFile(keyFile, lotusKeys.secp256k1.keyFile);
	assert.equal((await sign(foreign))?.type, 'signed', 'the fix needs no restart');
	await writeFile(keyFile, lotusKeys.bls.keyFile);
	wallet.setRoster(rosterOf(own));
	assert.equal((await sign(own))?.type, 'signed');
});

test('a miner that left the roster is not signed for', async () => {
	const { wallet, sign } = await setup();
	wallet.setRoster(withoutMiner);
	assert.equal(((await sign(own)) as { code?: string }).code, 'wallet-not-allowed');
});

test('a miner missing from the roster is logged at startup and signed for once it is added', async () => {
	const { wallet, sign, log } = await setup(withoutMiner);
	const told = log.entries.map(({ level, facts }) => [level, (facts as { error: PosterError }).error.message]);
	assert.deepEqual(told, [['warn', `the roster has no miner ${minerAddress(miner)}`]]);
	assert.equal(((await sign(own)) as { code?: string }).code, 'wallet-not-allowed');
	wallet.setRoster(rosterOf(own));
	assert.equal((await sign(own))?.type, 'signed');
});

test("a node starts without the sender's key, because its roster may be outdated", async () => {
	const { wallet, sign } = await setup(rosterOf(foreign));
	await assert.rejects(wallet.checkKey(miner), { code: 'wallet-no-key' });
	wallet.setRoster(rosterOf(own));
	await wallet.checkKey(miner);
	assert.equal((await sign(own))?.type, 'signed');
});

const second = actorId(miner + 1);
const bothMiners = {
	miners: [
		{ miner, sender: own },
		{ miner: second, sender: foreign },
	],
	peers: [{ id: 'self', miners: [] }],
};

/** Wallets without a list of miners. `inFullNode` holds the addresses in the full node's wallet. */
async function automatic(wallets: (directory: string) => string[], inFullNode: string[] = []) {
	const directory = await mkdtemp(join(folder, 'keys-'));
	const chain = { walletHas: async (address) => inFullNode.includes(address) };
	const config = { maxFeeFil: maxFee, miners: [], wallets: wallets(directory) };
	const wallet = await Wallets.open(config, bothMiners, 'self', {
		chain,
		verifier: new FakeVerifier(),
		log: memoryLog(),
	});
	const lookUp = () => Promise.all([miner, second].map((id) => wallet.checkKey(id).catch(({ code }) => code)));
	await lookUp();
	return { wallet, config, chain, directory, lookUp };
}

test('without a list, a node signs for the miners whose key it finds, also in a new file of a directory', async () => {
	const { wallet, directory, lookUp } = await automatic((keys) => ['node', keys], [own]);
	assert.deepEqual([wallet.miners(), wallet.keylessMiners(), wallet.sendersInFullNode()], [[miner], [second], [own]]);
	assert.equal(wallet.needsKey(second), false, 'another submitter may have that key');
	await writeFile(join(directory, 'README'), 'not a key');
	await writeFile(join(directory, 'second.key'), lotusKeys.secp256k1.keyFile, { mode: 0o644 });
	assert.deepEqual(await lookUp(), [undefined, 'wallet-key-mode'], 'a bad file does not hide another key');
	await chmod(join(directory, 'second.key'), 0o600);
	await lookUp();
	assert.deepEqual([wallet.miners(), wallet.sendersInFiles()], [[miner, second], [foreign]]);
});

test('a missing key is a fault of a node that had it, or that has no key at all', async () => {
	assert.equal((await automatic(() => ['node'])).wallet.needsKey(miner), true);
	const inFullNode = [own, foreign];
	const { wallet, lookUp } = await automatic(() => ['node'], inFullNode);
	inFullNode.pop();
	await lookUp();
	await lookUp();
	assert.deepEqual([wallet.miners(), wallet.needsKey(second)], [[miner], true]);
});

test('a reload must not take a key away, or list a miner without its key', async () => {
	const { wallet, config, directory } = await automatic(() => ['node'], [own]);
	const noKey = { code: 'wallet-no-key' };
	await assert.rejects(wallet.prepare({ ...config, wallets: [directory] }), noKey);
	await assert.rejects(wallet.prepare(config, { walletHas: async () => false }), noKey);
	await assert.rejects(wallet.prepare({ ...config, miners: [{ miner: second, wallet: keyFile }] }), noKey);
	const commit = await wallet.prepare({ ...config, miners: [{ miner, wallet: keyFile }], maxFeeFil: 7n });
	assert.deepEqual([wallet.offers(second), wallet.maxFee], [true, maxFee]);
	commit();
	assert.deepEqual([wallet.offers(second), wallet.maxFee], [false, 7n]);
});

test('a new fee limit needs no full node', async () => {
	const { wallet, config, chain } = await automatic(() => ['node'], [own]);
	chain.walletHas = () => assert.fail('the full node was asked');
	(await wallet.prepare({ ...config, maxFeeFil: 7n }))();
	assert.equal(wallet.maxFee, 7n);
});
