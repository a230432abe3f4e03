/**
 * Notes in each row of the history why it lost sectors. A chain node does that, because it sees the most of a deadline.
 * The cause is stored in the row, because the events that it comes from are dropped much sooner.
 *
 * Invariant: a loss without a cause gets one, also if it is older than this run. A cause is never changed.
 *
 * Example: the node stops just after it has recorded a miss. After the start it reads all rows again, finds that one,
 * and explains it from the stored incidents.
 */
import { actorIdOfAddress, minerAddress } from '../../../../codec/chain/address.ts';
import { sendsNothing } from '../../../../domain/modes/mode.ts';
import { isGranted, minerIds } from '../../../../domain/roster.ts';
import type { Needs } from '../../../base/node-base.ts';
import type { Health, MinerState } from '../sectors/api.ts';
import type { History } from './history.ts';
import { lossCause, timeOf } from './loss-cause.ts';
import type { PastEvent } from './past-event.ts';
import { HistoryRow, rowKey, skipsOnChain } from './row.ts';

/** A loss waits this long for the last alarms about it, and for the events of other members. */
const WAIT_MS = 15_000;
/** Each cause takes a search of the events. After an upgrade, there may be thousands of losses without one. */
const CAUSES_PER_RUN = 200;

export class LossNotes {
	readonly #node: Needs<'clock' | 'core' | 'roster'>;
	readonly #history: History;
	readonly #health: Pick<Health, 'state'>;
	/** The history's change up to which this run has looked for losses. */
	#cursor = 0;
	/** When each loss without a cause was found, by the key of its row. */
	readonly #foundMs = new Map<string, number>();

	constructor(node: Needs<'clock' | 'core' | 'roster'>, history: History, health: Pick<Health, 'state'>) {
		this.#node = node;
		this.#history = history;
		this.#health = health;
	}

	run(): void {
		const { clock, core, roster } = this.#node;
		const history = this.#history;
		const miners = minerIds(roster()).filter((miner) => core.hasRole('chain', miner));
		for (const state of miners.flatMap((miner) => this.#health.state(miner) ?? [])) this.#noteDisputes(state);
		const addresses = miners.map(minerAddress);
		while (this.#cursor < history.lastChange) {
			const { rows, cursor } = history.changesAfter(this.#cursor);
			this.#cursor = cursor;
			for (const row of rows.filter(lacksCause))
				if (addresses.includes(row.miner)) this.#foundMs.getOrInsert(rowKey(row), clock.now());
		}
		const due = this.#foundMs.entries().filter(([, foundMs]) => clock.now() - foundMs >= WAIT_MS);
		const now = { wallMs: clock.wallMs(), epoch: core.epoch(), epochMs: core.longEpochMs() };
		let events: readonly PastEvent[] | undefined;
		for (const [key] of due.take(CAUSES_PER_RUN)) {
			this.#foundMs.delete(key);
			const row = history.get(key);
			events ??= history.events.all();
			if (row === undefined || !lacksCause(row)) continue;
			const miner = actorIdOfAddress(row.miner);
			const chainNodes = roster().peers.flatMap((peer) => (isGranted(peer, 'chain', miner) ? peer.name : []));
			const isSending = !sendsNothing(core.chainView(miner)?.mode?.mode);
			const cause = lossCause(row, timeOf(row, now), events, { chainNodes, isSending });
			history.add(HistoryRow.parse({ ...row, cause }));
		}
	}

	#noteDisputes({ miner, deadlines, current }: MinerState): void {
		for (const { close, disputed } of deadlines) {
			const last = { work: '', kind: 'post', miner: minerAddress(miner), close: close - current.provingPeriod };
			for (const partition of disputed ?? []) {
				const row = this.#history.get(rowKey({ ...last, partition }));
				if (row?.outcome === 'posted' || row?.outcome === 'landed') this.#history.add({ ...row, isDisputed: true });
			}
		}
	}
}

function lacksCause(row: HistoryRow): boolean {
	return row.kind === 'post' && row.cause === undefined && (row.outcome === 'missed' || skipsOnChain(row) > 0);
}
