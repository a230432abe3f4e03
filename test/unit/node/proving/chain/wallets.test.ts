/** The current roster chooses the sender, and a nonce is never used for another address. */
import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { minerAddress } from '../../../../../src/codec/address.ts';
import type { Event } from '../../../../../src/core/api.ts';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import { isPosterError, type PosterError } from '../../../../../src/domain/errors.ts';
import { actorId, attoFil, hex32 } from '../../../../../src/domain/ids.ts';
import type { Roster } from '../../../../../src/domain/roster.ts';
import { Submitter } from '../../../../../src/node/proving/chain/submitter.ts';
import { openWallets } from '../../../../../src/node/proving/chain/wallets.ts';
import type { Chain } from '../../../../../src/ports/chain.ts';
import { FakeVerifier } from '../../../../support/fakes/fake-prover.ts';
import { memoryLog } from '../../../../support/memory-log.ts';
import { fakeManifest, workOf } from '../../../../support/work-items.ts';
import { lotusKeys } from '../../../../vectors/lotus-keys.ts';

const folder = await mkdtemp(join(tmpdir(), 'poster-wallets-'));
after(() => rm(folder, { recursive: true }));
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
	const wallet = await openWallets(config, roster, { chain: {} as Chain, verifier: new FakeVerifier(), log });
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
		await submitter.sign({
			type: 'sign',
			work: work.id,
			miner,
			sender,
			call: { kind: 'submit-post', params },
			nonce: 7,
			gas,
		});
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
	assert.ok(cause.advice.includes(`lotus wallet export ${foreign} > ${keyFile}`));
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
	await assert.rejects(wallet.checkKey(miner), (error) => isPosterError(error, 'wallet-no-key'));
	wallet.setRoster(rosterOf(own));
	await wallet.checkKey(miner);
	assert.equal((await sign(own))?.type, 'signed');
});
