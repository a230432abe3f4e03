import assert from 'node:assert/strict';
import { test } from 'node:test';
import { timedOut } from '../../../../src/io/chain/rpc/errors.ts';
import { shareChain } from '../../../../src/io/chain/share-chain.ts';

const HEAD = { key: ['head'], parents: ['parent'], height: 1 };

class SlowSource {
	whyNoneServes = undefined;
	actorReads = 0;

	forPurpose() {
		return this;
	}

	async *heads() {
		yield [{ type: 'current', tipSet: HEAD }];
	}

	async actor() {
		this.actorReads++;
	}

	async marketPremium() {
		throw timedOut('http://lotus', 'GasEstimateGasPremium', 3_000);
	}
}

test("a timeout discards the head's cached answers only if every full node is down", async () => {
	const source = new SlowSource();
	const { following } = shareChain(source);
	await Array.fromAsync(following.heads());
	const readsAfterTimeout = async () => {
		await assert.rejects(following.marketPremium(), { code: 'chain-timeout' });
		await following.actor('f0100', HEAD.key);
		return source.actorReads;
	};
	await following.actor('f0100', HEAD.key);
	assert.equal(await readsAfterTimeout(), 1);
	source.whyNoneServes = { state: 'down' };
	assert.equal(await readsAfterTimeout(), 2);
});
