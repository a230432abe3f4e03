/** Executes the core's effects on a simulated machine. Every effect that names an answer gets exactly one. */

import { minerAddress } from '../../../src/codec/chain/address.ts';
import { encodeMinerCall } from '../../../src/codec/chain/miner-params.ts';
import { type Submission, submissionOf } from '../../../src/codec/mesh/submission.ts';
import type { AgedStatement, Effect, EffectOf, Event } from '../../../src/core/api.ts';
import { Bitfield } from '../../../src/domain/bitfield.ts';
import type { Message, SignedMessage } from '../../../src/domain/chain/message.ts';
import { type ActorId, attoFil, epoch, hex32, workIdOf } from '../../../src/domain/ids.ts';
import type { Slot } from './chain.ts';
import { estimateGas } from './gas.ts';
import { manifestKey, type SimNode } from './node.ts';
import { isGoodProof, isGoodSignature, messageSignature } from './proofs.ts';
import { prepareRecovery } from './recoveries.ts';
import { sealOwn } from './seal.ts';

const VERIFY_MS = 3;
const SIGN_MS = 15;
const CHAIN_CALL_MS = [20, 200] as const;
const PUSH_MS = 20;
const MANIFEST_MS = [10, 80] as const;
const PROBE_MS = [2, 100] as const;

export function carryOut(node: SimNode, effect: Effect): void {
	if (node.world.liars.get(node)?.isIdle === true && (effect.type === 'gather' || effect.type === 'prove')) return;
	switch (effect.type) {
		case 'publish':
			node.world.publish(node, effect.envelope);
			return;
		case 'fetch-manifest':
			fetchManifest(node, effect);
			return;
		case 'forget-manifest':
			node.disk.delete(manifestKey(effect.root));
			return;
		case 'gather':
			node.gather.begin(effect);
			return;
		case 'ask-holder':
			node.gather.ask(effect);
			return;
		case 'gather-stop':
			node.gather.end(effect);
			return;
		case 'prove':
			node.prover.begin(effect);
			return;
		case 'prove-cancel':
			node.prover.cancel(effect);
			return;
		case 'verify': {
			const { work, hash, proof, skipped } = effect;
			const verdict = isGoodProof(work.id, skipped, proof) ? 'good' : 'bad';
			node.answer(VERIFY_MS, { type: 'verified', work: work.id, hash, verdict });
			return;
		}
		case 'probe':
			probe(node, effect);
			return;
		case 'sync':
			sync(node, effect);
			return;
		case 'pull':
			pull(node, effect);
			return;
		case 'answer-sync':
		case 'answer-pull':
			node.asked.get(effect.request)?.(effect);
			node.asked.delete(effect.request);
			return;
		case 'prefetch':
			node.storage.openAhead(effect);
			return;
		case 'prepare':
			prepare(node, effect);
			return;
		case 'request-proofs':
			node.secondProofs.request(effect);
			return;
		case 'prepare-recovery':
			node.later(node.world.random.between(...CHAIN_CALL_MS), () =>
				prepareRecovery(node, effect, senderOf(node, effect.work.miner)),
			);
			return;
		case 'sign':
			sign(node, effect);
			return;
		case 'check-message': {
			const { message, signature } = effect.signed;
			const verdict = isGoodSignature(message, signature) ? 'good' : 'bad';
			node.answer(VERIFY_MS, { type: 'message-checked', cid: effect.cid, verdict });
			return;
		}
		case 'push':
			push(node, effect);
			return;
		case 'search':
			search(node, effect);
			return;
		case 'look-back':
			lookBack(node, effect);
			return;
		case 'alarm':
		case 'alarm-cleared':
		case 'decision':
			return;
	}
}

function fetchManifest(node: SimNode, { root, from }: EffectOf<'fetch-manifest'>): void {
	const { world } = node;
	node.later(world.random.between(...MANIFEST_MS), () => {
		const served = from.some((id) => {
			const peer = world.node(id);
			return world.network.reaches(node, peer) && peer.disk.has(manifestKey(root));
		});
		if (served) node.holdManifest(root);
		else node.give({ type: 'manifest-failed', root });
	});
}

/** Probes directly and indirectly. A dead process refuses at once, and an unreachable one times out. */
function probe(node: SimNode, { peer: id, via, timeoutMs }: EffectOf<'probe'>): void {
	const { network, random } = node.world;
	const peer = node.world.node(id);
	node.later(random.between(...PROBE_MS), () => {
		const relays = via.map((relay) => node.world.node(relay));
		const alive =
			network.reaches(node, peer) ||
			relays.some((relay) => network.reaches(node, relay) && network.reaches(relay, peer));
		const refused = !peer.up && !peer.lostPower;
		node.answer(alive || refused ? 0 : node.clock.worldMs(timeoutMs), { type: 'probed', peer: id, alive });
	});
}

/** Exchanges digests with the peer. */
export function sync(node: SimNode, { peer: id, digest }: EffectOf<'sync'>): void {
	const { network } = node.world;
	const peer = node.world.node(id);
	network.call<Effect>(
		node,
		peer,
		(reply) => peer.ask((request) => ({ type: 'sync-asked', request, peer: node.id, digest }), reply),
		(answer) => {
			const theirs = answer?.type === 'answer-sync' ? answer.digest : null;
			node.give({ type: 'sync-answered', peer: id, digest: theirs });
		},
	);
}

function pull(node: SimNode, { peer: id, pull: wanted }: EffectOf<'pull'>): void {
	const { network } = node.world;
	const peer = node.world.node(id);
	network.call<Answered>(
		node,
		peer,
		(reply) =>
			peer.ask(
				(request) => ({ type: 'pull-asked', request, peer: node.id, pull: wanted }),
				(answer) => {
					if (answer.type !== 'answer-pull' || node.world.liars.get(peer)?.isMute === true) return;
					const { statements, more } = node.world.twistAnswer(peer, answer);
					const sealed = statements.map((aged) => sealAged(peer, aged));
					reply({ statements: sealed, more });
				},
			),
		(answer) => {
			for (const { envelope, raw, ageMs } of answer?.statements ?? []) {
				node.give({ type: 'statement', envelope, raw, relay: id, ageMs });
			}
			node.give({ type: 'pulled', peer: id, ok: answer !== null, more: answer?.more ?? false });
		},
	);
}

interface Answered {
	readonly statements: readonly ReturnType<typeof sealAged>[];
	readonly more: boolean;
}

function sealAged(peer: SimNode, { statement, ageMs }: AgedStatement) {
	const { envelope, raw } = statement;
	return raw === null ? { ...sealOwn(peer, envelope), ageMs } : { envelope, raw, ageMs };
}

// ----------------------------------------------------------------------------------------------------------------
// chain

function slotOf(node: SimNode, { miner, deadline }: { readonly miner: number; readonly deadline: number }): Slot {
	const slot = node.world.chain.slots.find((other) => other.miner === miner && other.deadline === deadline);
	if (slot === undefined) throw new Error('a work item of a deadline that the world does not have');
	return slot;
}

function prepare(node: SimNode, { work, skipped, readsPool, nonce }: EffectOf<'prepare'>): void {
	const { chain, plan, random } = node.world;
	node.later(random.between(...CHAIN_CALL_MS), () => {
		const { fullNode } = node;
		const failed = (refused: boolean, detail: string): void =>
			node.give({ type: 'prepare-failed', work: work.id, code: 'chain-rpc', refused, detail });
		if (fullNode === null || fullNode.isDown) return failed(false, 'no answer');
		const { head } = fullNode;
		if (head.height < work.open || head.height >= work.close) return failed(true, 'invalid deadline');
		const slot = slotOf(node, work);
		const sender = senderOf(node, work.miner);
		const posted = fullNode.isPosted(slot, work.partition);
		if (plan.fees !== undefined && !posted && fullNode.provesBefore(sender, nonce, slot, work.partition))
			return failed(true, 'partition already proven');
		node.give({
			type: 'prepared',
			work: work.id,
			epoch: epoch(head.height),
			randomness: chain.challengeOf(slot, head)?.randomness ?? work.randomness,
			posted,
			pool: readsPool ? fullNode.pool.of(sender) : [],
			nextNonce: fullNode.nextNonce(sender),
			commitEpoch: epoch(head.height - 1),
			commitRandomness: hex32('00'.repeat(32)),
			gas: estimateGas(node, sender, { kind: 'submit-post', params: { ...work, skipped } }),
		});
	});
}

function senderOf(node: SimNode, miner: ActorId): string {
	const sender = node.config.roster.miners.find((other) => other.miner === miner)?.sender;
	if (sender === undefined) throw new Error('a message for a miner that the world does not have');
	return sender;
}

function sign(node: SimNode, effect: EffectOf<'sign'>): void {
	const { heap, lender } = node.world;
	if (effect.assignsNonce !== true) {
		node.answer(SIGN_MS, { type: 'signed', submission: signedBy(node, effect) });
		return;
	}
	const failure = { work: effect.work, code: 'chain-timeout', refused: false, detail: 'no answer' };
	let answer: Event = { type: 'prepare-failed', ...failure };
	// The full node acts even if the process has died since.
	heap.after(SIGN_MS, () => {
		const submission = lender.assign(effect.sender, (nonce) => signedBy(node, { ...effect, nonce }));
		if (submission !== null) answer = { type: 'signed', submission };
	});
	node.later(SIGN_MS + PUSH_MS, () => node.give(answer));
}

function signedBy(node: SimNode, { work, miner, call, nonce, gas }: EffectOf<'sign'>): Submission {
	const sender = senderOf(node, miner);
	const message: Message = {
		version: 0,
		to: minerAddress(miner),
		from: sender,
		nonce,
		value: attoFil(0n),
		gasLimit: gas.limit,
		gasFeeCap: gas.feeCap,
		gasPremium: gas.premium,
		...encodeMinerCall(call),
	};
	const signed: SignedMessage = { message, signatureType: 1, signature: messageSignature(message) };
	return submissionOf(work, signed);
}

function push(node: SimNode, { cid, signed }: EffectOf<'push'>): void {
	const { call, bytes } = submissionOf(workIdOf('00'.repeat(32)), signed);
	node.later(PUSH_MS, () => {
		node.world.lender?.beforePush(signed.message);
		const code = node.fullNode?.push({ cid, bytes, signed, call }) ?? null;
		node.give({ type: 'pushed', cid, code: node.fullNode === null ? 'chain-rpc' : code });
	});
}

function lookBack(node: SimNode, { work }: EffectOf<'look-back'>): void {
	node.later(PUSH_MS, () => {
		const { fullNode } = node;
		const isAway = fullNode === null || fullNode.isDown;
		const posted = isAway ? null : (fullNode.head.posted.get(slotOf(node, work).index) ?? Bitfield.empty);
		node.give({ type: 'looked-back', key: work.key, posted });
	});
}

function search(node: SimNode, { cid }: EffectOf<'search'>): void {
	const signed = node.state?.messages.get(cid)?.submission.signed;
	node.later(PUSH_MS, () => {
		const { fullNode } = node;
		if (fullNode === null || fullNode.isDown || signed === undefined) {
			return node.give({ type: 'searched', cid, epoch: epoch(-1), lookup: null, posted: false });
		}
		const { lookup, posted } = fullNode.search(cid, signed.message);
		node.give({ type: 'searched', cid, epoch: epoch(fullNode.head.height), lookup, posted });
	});
}
