/** Finds a recent WindowPoSt of a miner on the chain, and verifies it from the chain's data alone. */
import { decodeSubmitWindowedPoSt, type SubmitWindowedPoStParams } from '../../../codec/chain/miner-params.ts';
import { Bitfield, unionOf } from '../../../domain/bitfield.ts';
import { sectorsToProve, type TipSet, type TipSetKey } from '../../../domain/chain/chain.ts';
import type { IncludedMessage } from '../../../domain/chain/message.ts';
import { expected, PosterError } from '../../../domain/errors.ts';
import { type ActorId, deadlineIndex, type Epoch, epoch } from '../../../domain/ids.ts';
import { PROOF_BYTES } from '../../../domain/proofs/proof.ts';
import type { Chain } from '../../../ports/chain.ts';
import type { Verification, Verifier } from '../../../ports/verifier.ts';
import { countOf } from '../../../text/format.ts';
import { notRun, type Outcome } from './result.ts';

export interface ProofChain extends Chain {
	includedProofs(miner: ActorId, at: TipSetKey): Promise<readonly IncludedMessage[]>;
}

/** The first tipset in which a deadline got a proof. */
interface Landing {
	/** Anyone can send a message to the miner, so the actor may have refused some of these. */
	readonly messages: readonly IncludedMessage[];
	readonly challenge: Epoch;
	readonly challengeWindow: number;
	/** The tipset with the receipts. Its parents include the messages, and show the state that they met. */
	readonly executed: TipSet;
}

const NEXT_PROOF = "Run the command again after the miner's next proof has landed, or name a larger miner.";
const NO_PROOF = notRun('found no proof on the chain in the last proving period', NEXT_PROOF);

/**
 * Only a proof that does not verify needs its receipt. A full node has none from before its snapshot, and a hosted one
 * may refuse the search. Rejects with the errors of the chain and the verifier.
 */
export async function checkLandedProof(chain: ProofChain, verifier: Verifier, miner: ActorId): Promise<Outcome> {
	const landing = await findLanding(chain, miner);
	if (landing === undefined) return NO_PROOF;
	let fallback = NO_PROOF;
	for (const message of landing.messages) {
		const outcome = await judge(chain, verifier, miner, landing, message).catch(expected);
		if (!(outcome instanceof PosterError) && outcome.status === 'passed') return outcome;
		const receipt = await chain
			.searchMessage(message.cid, landing.executed.key, landing.challengeWindow)
			.catch((error) => void expected(error));
		if (receipt && receipt.exitCode !== 0) continue;
		if (outcome instanceof PosterError) throw outcome;
		if (receipt) return outcome;
		fallback = { ...outcome, ...notRun(`${outcome.text}, but the full node did not give its receipt`, NEXT_PROOF) };
	}
	return fallback;
}

async function judge(
	chain: Chain,
	verifier: Verifier,
	miner: ActorId,
	landing: Landing,
	{ cid, params }: IncludedMessage,
): Promise<Outcome> {
	const post = decodeSubmitWindowedPoSt(params);
	const { ok, detail, sectors } = await verifyProof(chain, verifier, miner, landing, post);
	const { height } = landing.executed;
	const facts = { message: cid, deadline: post.deadline, epoch: height, sectors };
	const subject = `the proof of ${countOf(sectors, 'sector')} of deadline ${post.deadline} from epoch ${height}`;
	if (ok) return { status: 'passed', text: `${subject} verifies`, facts };
	return {
		status: 'failed',
		text: `${subject} does not verify`,
		details: [`Message ${cid}`, ...(detail === undefined ? [] : [detail])],
		advice:
			'Either that proof is invalid and can be disputed, or poster-node disagrees with the network. Do not let poster-node prove for this miner, and report this with the output of --json.',
		facts,
	};
}

/** Searches the latest deadline first, because a full node may have pruned older state. */
async function findLanding(chain: ProofChain, miner: ActorId): Promise<Landing | undefined> {
	const head = await chain.head();
	const info = await chain.provingDeadline(miner, head.key);
	const { challengeWindow, periodDeadlines } = info;
	for (let deadlinesAgo = 0; deadlinesAgo <= periodDeadlines; deadlinesAgo++) {
		const open = info.open - deadlinesAgo * challengeWindow;
		const last = Math.min(open + challengeWindow - 1, head.height);
		if (last <= 0) break;
		const deadline = deadlineIndex((info.index - deadlinesAgo + periodDeadlines) % periodDeadlines);
		// Most deadlines of a small miner are empty. The head shows that in one call, which matters under a rate limit.
		if ((await chain.partitions(miner, deadline, head.key)).length === 0) continue;
		// The first tipset of that window in whose state the deadline has a proven partition.
		const executed = await firstTipSet(chain, head, [Math.max(0, open), last], async ({ key }) =>
			Boolean((await chain.deadlines(miner, key))[deadline]?.postSubmissions.size),
		);
		if (executed === undefined) continue;
		const messages = await chain.includedProofs(miner, executed.parents);
		const challenge = epoch(open - info.challengeLookback);
		if (messages.length > 0) return { messages, challenge, challengeWindow, executed };
	}
	return undefined;
}

/** Bisects for a condition that is false at the first height, and stays true once it holds. */
async function firstTipSet(
	chain: Chain,
	head: TipSet,
	[first, last]: readonly [number, number],
	holds: (tipSet: TipSet) => Promise<boolean>,
): Promise<TipSet | undefined> {
	let found = await chain.tipSetByHeight(epoch(last), head.key);
	if (!(await holds(found))) return undefined;
	for (let before = first; found.height - before > 1;) {
		const middle = Math.floor((before + found.height) / 2);
		const tipSet = await chain.tipSetByHeight(epoch(middle), head.key);
		if (await holds(tipSet)) found = tipSet;
		else before = middle;
	}
	return found;
}

/**
 * A message can cover several partitions. Their sectors are sorted together, and each SNARK covers the next partition's
 * worth of them (builtin-actors `verify_windowed_post`, rust-fil-proofs `verify_window_post`).
 */
async function verifyProof(
	chain: Chain,
	verifier: Verifier,
	miner: ActorId,
	{ challenge, executed: { parents: at } }: Landing,
	post: SubmitWindowedPoStParams,
): Promise<Verification & { readonly sectors: number }> {
	const { windowPoStProofType: proofType, partitionSectors } = await chain.minerInfo(miner, at);
	const due = (await chain.partitions(miner, post.deadline, at)).map(sectorsToProve);
	const proven = unionOf(post.partitions.map(({ index, skipped }) => due[index]?.subtract(skipped) ?? Bitfield.empty));
	const all = (await chain.sectors(miner, proven, at)).toSorted((a, b) => a.number - b.number);
	const randomness = await chain.postRandomness(miner, challenge, at);
	const bytes = Buffer.concat(post.proofs.map((proof) => proof.bytes));
	const snarks = Math.max(1, Math.ceil(all.length / partitionSectors));
	let verification: Verification = {
		ok: bytes.length === snarks * PROOF_BYTES,
		detail: `The proof has ${bytes.length} bytes instead of ${snarks * PROOF_BYTES}.`,
	};
	for (let i = 0; verification.ok && i < snarks; i++) {
		const sectors = all.slice(i * partitionSectors, (i + 1) * partitionSectors);
		const snark = bytes.subarray(i * PROOF_BYTES, (i + 1) * PROOF_BYTES);
		verification = await verifier.verifyPost({ proofType, miner, randomness, sectors }, snark);
	}
	return { ...verification, sectors: all.length };
}
