/** Checks a peer's vanilla proof of one sector, and keeps it in a spool file while it is used. */
import type { WinningChallenge } from '../../../codec/mesh/winning-wire.ts';
import { PosterError } from '../../../domain/errors.ts';
import type { Spool, VanillaChecker } from '../../../ports/vanilla.ts';

/** Rejects with `winning-vanilla` for an invalid proof, with `check-…` or `spool-…`, or with the error of `use`. */
export async function withChecked<T>(
	checker: VanillaChecker,
	path: string,
	challenge: WinningChallenge,
	vanilla: Uint8Array,
	use: (spool: Spool) => Promise<T>,
): Promise<T> {
	const { proofType, miner, randomness, sector } = challenge;
	const session = await checker.begin({ proofType, miner, randomness, sectors: [sector] }, path);
	try {
		const verdict = await session.check(sector.number, vanilla);
		if (!verdict.ok) {
			throw new PosterError('winning-vanilla', `the vanilla proof is invalid: ${verdict.detail}`, {
				advice: 'The storage node has a wrong or damaged copy of the sector. Check its disks.',
				meta: { code: verdict.code },
			});
		}
		await session.finish();
		return await use(session.spool);
	} finally {
		await session.drop();
	}
}
