/**
 * Finds the miners whose software is faster than the mesh. In standby, the mesh can save the sectors that the software
 * would skip only if its own proof lands first. So standby and the verdict ask here whether the mesh would have been in
 * time at the miner's last deadline.
 *
 * The "lead" is the time from when the mesh's proof was ready until the software's proof landed (`leadMs` in row.ts).
 *
 * Example: in the last deadline of f01000, the mesh's proof was ready 20 s before Curio's landed. That lead is less
 * than `LEAD_EPOCHS`, so the mesh counts as slower.
 */
import { minerAddress } from '../../../../codec/chain/address.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import type { Needs } from '../../../base/node-base.ts';
import type { History } from './history.ts';
import type { HistoryRow } from './row.ts';

/** The least lead that is enough. The mesh's message must get into an earlier block than the software's. */
const LEAD_EPOCHS = 2;

/** The returned function reads the history at most once per epoch. A miner without a row counts as in time. */
export function meshIsSlower({ core }: Needs<'core'>, history: Pick<History, 'report'>): (miner: ActorId) => boolean {
	let known: { readonly epoch: number; readonly rows: ReadonlyMap<string, readonly HistoryRow[]> } | undefined;
	return (miner) => {
		if (known?.epoch !== core.epoch()) {
			const { rows } = history.report({ limit: limits.historyPage });
			const landed = rows.filter(({ kind, outcome }) => kind === 'post' && ['posted', 'landed'].includes(outcome));
			known = { epoch: core.epoch(), rows: Map.groupBy(landed, (row) => row.miner) };
		}
		const rows = known.rows.get(minerAddress(miner)) ?? [];
		const lastClose = Math.max(...rows.map(({ close }) => close));
		// A row has no prover if the mesh made no proof at all. An unknown lead counts as enough.
		const wasLate = ({ prover, leadMs }: HistoryRow): boolean =>
			prover === null || (leadMs !== null && leadMs < LEAD_EPOCHS * core.longEpochMs());
		// `posted` means that the proof on chain is not the mesh's. In a `landed` row, the mesh was first.
		return rows.some((row) => row.close === lastClose && row.outcome === 'posted' && wasLate(row));
	};
}
