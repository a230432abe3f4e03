/** Seeded values of the sizes that mainnet has, and damaged copies of them. */
import { Bitfield } from '../../src/domain/bitfield.ts';
import type { MinerCall, SectorDeclaration } from '../../src/domain/chain/message.ts';
import { type ActorId, actorId, attoFil, deadlineIndex, epoch, hex32, partitionIndex } from '../../src/domain/ids.ts';
import { PROOF_BYTES } from '../../src/domain/proofs/proof.ts';
import type { Random } from '../sim/common/random.ts';

export const PARTITION_SECTORS = 2349;

export const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');
export const unhex = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, 'hex'));

export function times<T>(count: number, make: () => T): T[] {
	return Array.from({ length: count }, make);
}

export function someBytes(random: Random, length: number): Uint8Array {
	return Uint8Array.from(times(length, () => random.next()));
}

/** An integer of up to `bits` bits. Every second one is next to a power of two, where encodings change their length. */
export function someBigInt(random: Random, bits: number): bigint {
	const power = 1n << BigInt(random.between(0, bits - 1));
	if (random.chance(500)) return power + BigInt(random.between(-1, 1));
	return BigInt(`0x${hex(someBytes(random, Math.ceil(bits / 8)))}`) % (2n * power);
}

export const someInteger = (random: Random, bits: number): number => Number(someBigInt(random, bits));

export function someMiner(random: Random): ActorId {
	return actorId(random.chance(800) ? random.between(1000, 4_000_000) : 1000 + someInteger(random, 32));
}

export const someEpoch = (random: Random): number => random.between(5_500_000, 6_500_000);

/** Sector numbers with gaps, as sealing and the assignment to deadlines leave them. */
export function someSectors(random: Random, count: number): Bitfield {
	const longestRun = random.pick([1, 3, 20, 300, count]);
	const widestGap = random.pick([1, 15, 200, 20_000]);
	const bounds: number[] = [];
	let start = random.pick([0, random.between(0, 200), random.between(0, 30_000_000), someInteger(random, 40)]);
	for (let left = count; left > 0;) {
		const length = Math.min(left, random.between(1, longestRun));
		bounds.push(start, start + length);
		start += length + random.between(1, widestGap);
		left -= length;
	}
	return Bitfield.ofBounds(bounds);
}

/** What lost disks take from a set: nothing, everything, or scattered runs. */
export function someLoss(random: Random, sectors: Bitfield): Bitfield {
	if (random.chance(200)) return random.chance(500) ? sectors : Bitfield.empty;
	const starts = random.pick([2, 30, 300]);
	const ends = random.pick([20, 300, 1000]);
	let isLost = random.chance(300);
	return Bitfield.of(
		[...sectors].filter(() => {
			const was = isLost;
			isLost = isLost ? !random.chance(ends) : random.chance(starts);
			return was;
		}),
	);
}

export function someSet(random: Random): Bitfield {
	if (random.chance(400)) return someSectors(random, random.between(1, 40));
	const partition = someSectors(random, PARTITION_SECTORS);
	return random.chance(300) ? partition : someLoss(random, partition);
}

export function someCall(random: Random, kind: MinerCall['kind']): MinerCall {
	const place = () => ({
		deadline: deadlineIndex(random.between(0, 47)),
		partition: partitionIndex(someInteger(random, 11)),
	});
	if (kind !== 'submit-post') {
		const declaration = (): SectorDeclaration => ({ ...place(), sectors: someSet(random) });
		return { kind, declarations: times(random.between(1, 4), declaration) };
	}
	const params = {
		...place(),
		skipped: someSet(random),
		proofType: random.pick([10, 13, 14]),
		proof: someBytes(random, PROOF_BYTES),
		commitEpoch: epoch(someEpoch(random)),
		commitRandomness: hex32(hex(someBytes(random, 32))),
	};
	return { kind, params };
}

/** Up to the total supply, which has 91 bits. */
export const someAmount = (random: Random) => attoFil(someBigInt(random, 91));

/** One changed bit, or one byte more or less. Half of the changes are near the start, where the headers are. */
export function damaged(random: Random, bytes: Uint8Array): Uint8Array {
	const at = random.between(0, Math.max(0, Math.min(bytes.length - 1, random.pick([12, bytes.length]))));
	return random.pick([
		() => bytes.map((byte, i) => (i === at ? byte ^ (1 << random.between(0, 7)) : byte)),
		() => Uint8Array.from([...bytes].toSpliced(at, 1)),
		() => Uint8Array.from([...bytes].toSpliced(at, 0, random.pick([0, 0x80, random.next()]))),
		() => bytes.slice(0, -1),
		() => Uint8Array.from([...bytes, random.pick([0, random.next()])]),
	])();
}

export function damagedText(random: Random, text: string): string {
	const inserted = random.pick(['', ...'abcdefghijklmnopqrstuvwxyz0123456789AF+-= ']);
	return [...text].toSpliced(random.between(0, text.length), random.between(0, 1), inserted).join('');
}
