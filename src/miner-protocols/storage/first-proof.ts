/** Reads a sector from the first of several places that can prove it, without waiting out one that hangs. */
import { SECTOR_FAILURES, type SectorChallenge } from '../../codec/mesh/vanilla.ts';
import { limits } from '../../domain/limits.ts';
import { isWindowProofType } from '../../domain/proofs/proof.ts';
import type { Clock } from '../../ports/clock.ts';
import type { VanillaResult } from '../../ports/vanilla.ts';

/** Proxy storage also asks the next copy of a WindowPoSt sector after this long without an answer. */
export const PROXY_PATIENCE_MS = 5_000;

/**
 * Chooses between the results for two copies of a sector. A proof wins. Of two failures, the later one in
 * `SECTOR_FAILURES` wins. That favours `unavailable`, because a copy that did not answer may still be good.
 */
export function better(a: VanillaResult, b: VanillaResult): VanillaResult {
	if ('proof' in a || 'proof' in b) return 'proof' in a ? a : b;
	return SECTOR_FAILURES.indexOf(a.failure) > SECTOR_FAILURES.indexOf(b.failure) ? a : b;
}

/**
 * Starts `second` when `first` fails or is slow. The slower read runs on until its own timeout, which is how a place
 * becomes known as unavailable.
 */
export async function firstProof(
	clock: Clock,
	{ proofType }: SectorChallenge,
	first: Promise<VanillaResult>,
	second: () => Promise<VanillaResult>,
): Promise<VanillaResult> {
	const slow = Promise.withResolvers<undefined>();
	const patienceMs = isWindowProofType(proofType) ? PROXY_PATIENCE_MS : limits.winningPatienceMs;
	const cancelTimer = clock.after(patienceMs, () => slow.resolve(undefined));
	const early = await Promise.race([first, slow.promise]).finally(cancelTimer);
	if (early !== undefined && 'proof' in early) return early;
	const other = second();
	const sooner = await Promise.race([first, other]);
	return 'proof' in sooner ? sooner : better(await other, await first);
}
