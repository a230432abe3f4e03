/**
 * A mesh proves one deadline with the DHT off. Each of eight miners has a different fault: a damaged, forged or lost
 * sector, or a member that gossips false statements.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeSubmitWindowedPoSt, minerMethod } from '../../../src/codec/chain/miner-params.ts';
import { sealEnvelope } from '../../../src/codec/mesh/envelope.ts';
import { submissionOf } from '../../../src/codec/mesh/submission.ts';
import { postChallenge } from '../../../src/devnet/chain/randomness.ts';
import { Bitfield } from '../../../src/domain/bitfield.ts';
import { limits } from '../../../src/domain/limits.ts';
import { PROOF_BYTES } from '../../../src/domain/proofs/proof.ts';
import { VanillaServer } from '../../../src/node/proving/storage/vanilla-server.ts';
import { NETWORK } from '../../sim/whole/chain.ts';
import { DiskSource, WINDOW_TYPE } from '../../sim/whole/fakes/disk.ts';
import type { Machine } from '../../sim/whole/machine.ts';
import {
	assertPaidOnce,
	claimsOf,
	decisions,
	epochsOf,
	listen,
	metricOf,
	TIMING,
	untilLanded,
	wasRaised,
	windowRequest,
} from '../../sim/whole/steps/deadline-steps.ts';
import { World } from '../../sim/whole/world.ts';
import { tagProof } from '../../support/fakes/tag-verifier.ts';
import { memoryMetrics } from '../../support/memory-metrics.ts';

/** One miner per fault, each with one partition of two sectors. */
const DAMAGED = 1000;
const FORGED = 1001;
const DOWN = 1002;
const GONE = 1003;
const FALSE_RESULT = 1004;
const NEEDLESS = 1005;
const FAKE = 1006;
const MUTE = 1007;
const MINERS = [DAMAGED, FORGED, DOWN, GONE, FALSE_RESULT, NEEDLESS, FAKE, MUTE];
const BOTH = [0, 1];
const JUNK = new Uint8Array(PROOF_BYTES).fill(7);
const { challenge, open, close } = epochsOf(1);

const config = { network: { dht: false }, rehearsal: { enabled: false } };
const holder = (name: string, sectors, ...roles) => ({
	name,
	config,
	roles: ['storage', ...roles],
	disks: { [`/${name}`]: sectors },
});
const MACHINES = [
	holder('chain', { [DOWN]: BOTH, [GONE]: [0], [FALSE_RESULT]: BOTH, [FAKE]: BOTH }, 'chain', 'submitter'),
	holder('mortal', { [DOWN]: BOTH, [GONE]: [1] }),
	holder('late', { [DAMAGED]: BOTH, [NEEDLESS]: BOTH }),
	holder('copies', { [DAMAGED]: BOTH, [FORGED]: BOTH }),
	{ name: 'prover', roles: ['prover'], slots: 4, config },
	// The test plays the others.
	holder('liar', { [FORGED]: BOTH }),
	holder('mute', { [MUTE]: BOTH }),
	{ name: 'evil-result', roles: ['prover'] },
	{ name: 'evil-skip', roles: ['prover'] },
	{ name: 'evil-submission', roles: ['submitter'] },
];

/** A roster member that uses the network and the codec, but has no core. */
class ScriptedMember {
	readonly id;
	readonly #world: World;
	readonly #machine: Machine;
	readonly #node;
	#sequence = 0;

	constructor(world: World, machine: Machine) {
		this.id = machine.id;
		this.#world = world;
		this.#machine = machine;
		this.#node = world.network.node(machine.id);
		this.#node.keys.use([machine.home]);
		this.#node.setMembers(world.machines);
		this.#node.start({ gossip: () => 'accept', connected: () => undefined, disconnected: () => undefined });
	}

	say(kind: string, body: object): void {
		const head = { network: NETWORK, from: this.id, incarnation: 1, sequence: ++this.#sequence, epoch: challenge };
		this.#node.publish(sealEnvelope({ ...head, kind, body }, (bytes) => this.#machine.home.identity.sign(bytes)));
	}

	/** Lists and serves the miner's sectors, but publishes no refusals or objections. */
	serve(miner: number, change = (proof: Uint8Array) => proof): void {
		const { clock, streams } = this.#node;
		const disks = new DiskSource({ clock, index: new Map(), requireWorker: () => undefined }, this.#machine.disks);
		const source = {
			folderOf: () => 0,
			async *generate(request, signal) {
				for await (const result of disks.generate(request, signal))
					yield 'proof' in result ? { ...result, proof: change(result.proof) } : result;
			},
		};
		const ports = { source, clock, log: this.#world.logOf(this.#machine.name), metrics: memoryMetrics() };
		new VanillaServer(ports, { cacheBytes: 0, emit: () => undefined }).serveOn(streams);
		this.say('hold', { miner, sectors: Bitfield.of(BOTH) });
	}
}

test('a deadline with every kind of fault is proven, and only lost sectors are skipped', async (t) => {
	const miners = MINERS.map((id) => ({ id, deadlines: { 1: BOTH } }));
	using world = await World.create({ ...TIMING, machines: MACHINES, miners });
	const { chain } = world;
	const [node, mortal, late, copies, prover, ...played] = world.machines;
	const [liar, mute, evilResult, evilSkip, evilSubmission] = played.map((one) => new ScriptedMember(world, one));
	late.disks[0].write(DAMAGED, BOTH, 'corrupt');
	await node.start();
	await mortal.start();
	const events = await listen(world, node);
	await world.epochs(3);
	// Its holdings are known by now and get passed on, so the prover will know a dead holder.
	mortal.kill();
	await world.skipTo(challenge);
	const rows = await claimsOf(node);
	const workOf = (id: number) => rows.find(({ miner }) => miner === `f0${id}`).work;
	const decided = (type: string, id: number) =>
		events.filter((event) => event.type === type && event.facts.work === workOf(id)).map(({ facts }) => facts);

	liar.serve(FORGED, (proof) => proof.map((byte, index) => (index === proof.length - 100 ? ~byte : byte)));
	evilResult.say('res', resultOf(workOf(FALSE_RESULT), JUNK, []));
	evilSubmission.say('sub', forgedSubmission(workOf(FAKE), chain.senderOf(FAKE)));
	for (const id of [NEEDLESS, MUTE]) {
		const proof = tagProof(windowRequest(id, [0], postChallenge(chain.seed, id, challenge)));
		evilSkip.say('res', resultOf(workOf(id), proof, [1]));
		await world.until('the needless skip is stored', () => decided('result-stored', id).length > 0, 3);
	}
	// Provers ask every storage member, so this holder starts serving only after the skip is stored.
	mute.serve(MUTE);
	// The prover starts now, because a lie about a partition that already has its proof would not be checked.
	await late.start();
	await prover.start();
	// The good copies appear only after the bad ones were tried.
	await world.until(
		'a forgery is refused',
		() => metricOf(prover, 'poster_gather_sectors_total', /outcome="(?!ok)/),
		5,
	);
	await world.until('the damaged replica is read', () => metricOf(late, 'poster_vanilla_served_total', /failed/), 5);
	await copies.start();
	const results = async () => (await claimsOf(node)).filter(({ result }) => result?.skipped === 0).length;
	await world.until('seven full proofs', async () => (await results()) === MINERS.length - 1, 40);
	await world.skipTo(open + limits.submitDelayEpochs);
	await untilLanded(
		world,
		MINERS.filter((id) => id !== GONE),
		1,
	);

	await t.test('a sector whose only holder is gone is skipped alone, and the proof is held for it', async () => {
		const isProven = () => decisions(world, 'result-stored').some(({ work }) => work === workOf(GONE));
		await world.until('the proof without the lost sector', isProven, 20);
		await world.skipTo(close - limits.skipHoldEpochs - 2);
		assert.equal(chain.hasLanded(GONE, 1), false);
		await untilLanded(world, [GONE], 1, close - limits.lastEpochs);
		assert.deepEqual(chain.faults(GONE), [1]);
	});
	await t.test('damaged, forged and dead holders and false statements cause no fault and no second fee', async () => {
		await assertPaidOnce(world, 1, MINERS.length);
		for (const id of MINERS) assert.deepEqual(chain.faults(id), id === GONE ? [1] : [], `f0${id}`);
		assert.deepEqual(world.running, [node, late, copies, prover]);
	});
	await t.test('the authors of an invalid result and a forged submission are reported', () => {
		assert.ok(wasRaised(world, 'bad-result', evilResult.id));
		assert.ok(wasRaised(world, 'bad-submission', evilSubmission.id));
	});
	await t.test('an unnecessary skip gets an objection that names the holder', async () => {
		const byHolder = await metricOf(late, 'poster_decisions_total', /decision="object"/);
		assert.ok(byHolder > 0 || decided('object', NEEDLESS).some(({ peer }) => peer === late.id));
		assert.ok(decided('reopen', NEEDLESS).some(({ peer }) => peer === late.id));
	});
	await t.test('a submitter objects for a holder that only serves', async () => {
		assert.deepEqual(
			decided('object', MUTE).map(({ reason, peer }) => [reason, peer]),
			[['holder-delivered', mute.id]],
		);
		assert.ok((await metricOf(node, 'poster_gather_sectors_total', /outcome="ok"/)) >= 1, 'it was checked');
	});
});

function resultOf(work: string, proof: Uint8Array, skipped: readonly number[]) {
	return { work, proof, skipped: Bitfield.of(skipped), refusals: [], proveMs: 1 };
}

/** A submission that is valid except for its proof and signature. */
function forgedSubmission(work: string, from: string) {
	const params = encodeSubmitWindowedPoSt({
		deadline: 1,
		partitions: [{ index: 0, skipped: Bitfield.empty }],
		proofs: [{ type: WINDOW_TYPE, bytes: JUNK }],
		commitEpoch: challenge,
		commitRandomness: '07'.repeat(32),
	});
	const gas = { gasLimit: 50_000_000, gasFeeCap: 200_000n, gasPremium: 100_000n };
	const call = { to: `f0${FAKE}`, method: minerMethod.submitWindowedPoSt, params };
	const message = { version: 0, from, nonce: 0, value: 0n, ...gas, ...call };
	return submissionOf(work, { message, signatureType: 1, signature: JUNK.subarray(0, 65) });
}
