/** Records what happens in each deadline. It reads the chain and the fakes, and asks no node for its opinion. */
import { decodeSubmitWindowedPoSt, minerMethod } from '../../../../src/codec/chain/miner-params.ts';
import { postChallenge } from '../../../../src/devnet/chain/randomness.ts';
import { chunksOf } from '../../../support/programs/site.ts';
import { ProcessClock } from '../fakes/time.ts';
import type { World } from '../world.ts';

export interface RoundPartition {
	readonly sectors: readonly number[];
	/** When the mesh's prover first finished any proof of it, and one without skips. Infinity if it never did. */
	provenEpoch: number;
	wholeEpoch: number;
	hasLanded: boolean;
}

/** One deadline of one miner. */
export interface Round {
	readonly miner: string;
	readonly deadline: number;
	readonly challenge: number;
	readonly open: number;
	readonly close: number;
	readonly partitions: readonly RoundPartition[];
	/** The proof messages from the mesh's sender that reached the chain, including failed ones. */
	meshMessages: number;
	/** The sectors that the miner software has tried to read, in vain. */
	readonly unread: Set<number>;
	/** The sectors whose proof it has begun to send in time. Without the mesh, they would have landed. */
	readonly offered: Set<number>;
	/** The epochs in which no submitter was running with a working full node. */
	readonly blindEpochs: number[];
}

/** The returned rounds are updated twice per epoch from now on. */
export function recordRounds(world: World): readonly Round[] {
	const { chain, layout } = world;
	const rounds = layout.miners.flatMap(({ id, deadlines }) =>
		Object.entries(deadlines).map(([index, all]): Round => {
			const { challenge, open, close } = chain.deadline(id, Number(index));
			const unproven = { provenEpoch: Infinity, wholeEpoch: Infinity, hasLanded: false };
			const partitions = chunksOf(all, chain.miner(id).partitionSectors).map((sectors) => ({ sectors, ...unproven }));
			const nothingYet = { meshMessages: 0, unread: new Set<number>(), offered: new Set<number>(), blindEpochs: [] };
			return { miner: `f0${id}`, deadline: Number(index), challenge, open, close, partitions, ...nothingYet };
		}),
	);
	const challenged = () => rounds.filter(({ challenge, close }) => challenge <= chain.height && chain.height < close);
	for (const caller of world.callers) {
		const canRead = caller.canRead.bind(caller);
		caller.canRead = (miner, sector) => {
			if (canRead(miner, sector)) return true;
			for (const round of challenged()) if (round.miner === `f0${miner}`) round.unread.add(sector);
			return false;
		};
		const send = caller.send.bind(caller);
		caller.send = (post) => {
			const round = rounds.find(({ miner, close }) => miner === `f0${post.miner}` && close === post.info.close);
			for (const { index, skipped } of chain.height < round.close - 1 ? post.partitions : [])
				for (const sector of round.partitions[index].sectors) if (!skipped.has(sector)) round.offered.add(sector);
			return send(post);
		};
	}
	let readHeight = chain.height;
	new ProcessClock(world.time).every(layout.epochMs / 2, () => {
		for (const round of challenged()) {
			noteProofs(world, round);
			if (chain.height > readHeight) noteMessages(world, round);
			if (!canSend(world)) round.blindEpochs.push(chain.height);
		}
		readHeight = chain.height;
	});
	return rounds;
}

function noteProofs({ chain, machines }: World, { miner, challenge, partitions }: Round): void {
	const randomness = postChallenge(chain.seed, Number(miner.slice(2)), challenge);
	for (const { sectors } of machines[0].hardware.proven.filter((proof) => proof.randomness === randomness)) {
		// A proof that the miner software has requested can span two partitions.
		const partition = partitions.find((one) => sectors.every(({ number }) => one.sectors.includes(number)));
		if (partition === undefined) continue;
		partition.provenEpoch = Math.min(partition.provenEpoch, chain.height);
		if (sectors.length === partition.sectors.length)
			partition.wholeEpoch = Math.min(partition.wholeEpoch, chain.height);
	}
}

function noteMessages({ chain }: World, round: Round): void {
	for (const { signed, receipt } of chain.parts.node.wholeHead.executed) {
		const { from, to, method, params } = signed.message;
		const post = to === round.miner && method === minerMethod.submitWindowedPoSt && decodeSubmitWindowedPoSt(params);
		if (!post || post.deadline !== round.deadline) continue;
		if (from === chain.senderOf(Number(to.slice(2)))) round.meshMessages++;
		if (receipt.exitCode === 0) for (const { index } of post.partitions) round.partitions[index].hasLanded = true;
	}
}

function canSend({ running, chain }: World): boolean {
	const submitters = running.filter(({ layout }) => layout.roles.includes('submitter'));
	return submitters.some(({ layout: { fullNodes = [0] } }) => chain.fullNodes[fullNodes[0]].isFollowing);
}
