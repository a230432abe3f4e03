/** Exchanges between a real lotus-miner and its PoSt workers, and the sectors that they refer to. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { commROfSealedCid } from '../../src/codec/chain/cid.ts';
import { actorId } from '../../src/domain/ids.ts';

export const RECORDINGS = join(import.meta.dirname, '../vectors/lotus-worker');
export const STORAGE = join(RECORDINGS, 'storage');
export const MINER = actorId(1002);

export function recording(name: string) {
	return JSON.parse(readFileSync(join(RECORDINGS, `${name}.json`), 'utf8'));
}

export function recordedCall(name: string, method: string) {
	return recording(name).find(({ request }) => request.json.method === `Filecoin.${method}`);
}

const onChain = recording('sectors');

/** Sectors 0 to 9 exist. Any other number gets the comm_r of sector 0. */
export function sectorsOf(...numbers: number[]) {
	return numbers.map((number) => {
		const { SealedCID } = onChain.find(({ SectorNumber }) => SectorNumber === number) ?? onChain[0];
		return { number, commR: commROfSealedCid(SealedCID['/']), updated: false };
	});
}

/** The proof that a recorded `GenerateWindowPoSt` or `GenerateWinningPoSt` asks for. */
export function statementOf({ request }) {
	const { params } = request.json;
	const randomness = Buffer.from(params.at(-1), 'base64').toString('hex');
	const sectors = sectorsOf(...params[2].map(({ SectorNumber }) => SectorNumber));
	return { proofType: params[0], miner: params[1], randomness, sectors };
}
