/** A cache of real proofs, one file each, keyed by a hash of the public inputs. Nodes still verify them on use. */
import { createHash } from 'node:crypto';
import { rename, writeFile } from 'node:fs/promises';

export function proofName(proofType: number, miner: number, randomness: string, sectorList: Uint8Array): string {
	const hash = createHash('sha256').update(`${proofType}/${miner}/${randomness}/`).update(sectorList);
	return `${hash.digest('hex')}.proof`;
}

/** Writes the proof atomically. */
export async function keep(path: string, proof: Uint8Array): Promise<void> {
	const beside = `${path}.${process.pid}`;
	await writeFile(beside, proof);
	await rename(beside, path);
}
