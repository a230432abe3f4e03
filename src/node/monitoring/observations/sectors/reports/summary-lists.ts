/**
 * Saves traffic when members poll a miner's summary. Its deadlines and paths are nearly all of its size and rarely
 * change, so a chain node sends each list only to a member that lacks it.
 *
 * Invariant: `restoreKnown` undoes `omitKnown`, if it gets the earlier answer whose digests were in the request.
 *
 * Example: a proof has landed since a member's last poll, which changes the deadlines but not the paths. The answer
 * has all 48 deadlines and `paths: []`. The digest of the paths is unchanged, so the member keeps its own list.
 */
import { textHash } from '../../../../../codec/mesh/work-id.ts';
import type { ResponseOf } from '../../../../base/messaging/fields.ts';
import type { MINER } from '../wire.ts';

export type MinerAnswer = ResponseOf<typeof MINER>;
type Digests = MinerAnswer['digests'];

const DIGESTS = new WeakMap<readonly object[], string>();

/** Empties the lists whose digests the caller knows. */
export function omitKnown(answer: MinerAnswer, known: Digests): MinerAnswer {
	const { summary } = answer;
	const digests = { deadlines: digestOf(summary.deadlines), paths: digestOf(summary.paths) };
	const deadlines = digests.deadlines === known?.deadlines ? [] : summary.deadlines;
	const paths = digests.paths === known?.paths ? [] : summary.paths;
	return { ...answer, digests, summary: { ...summary, deadlines, paths } };
}

/** Takes the omitted lists from the answer whose digests the request had. */
export function restoreKnown(
	answer: MinerAnswer,
	known: Pick<MinerAnswer, 'summary' | 'digests'> | undefined,
): MinerAnswer {
	const { summary, digests } = answer;
	if (digests === undefined || known?.digests === undefined) return answer;
	const { deadlines } = digests.deadlines === known.digests.deadlines ? known.summary : summary;
	const { paths } = digests.paths === known.digests.paths ? known.summary : summary;
	return { ...answer, summary: { ...summary, deadlines, paths } };
}

function digestOf(list: readonly object[]): string {
	return DIGESTS.getOrInsertComputed(list, () => textHash(JSON.stringify(list)));
}
