/**
 * Raises `recovery-undeclared` for faulty sectors that the mesh can prove, and that the miner software has not
 * declared recovered. Lotus, Curio and Damocles each try that once a day, two deadlines ahead. If that attempt fails
 * or skips a sector, the sector has no power for another day.
 *
 * Invariant: the alarm names only sectors that have passed a check after the software's own attempt was due. It
 * outlasts the cutoff, so that a lost day is not reported as a repair.
 *
 * Example: sector 17 is faulty, its disk is back, and its deadline's fault cutoff is at epoch 1000. At 960 it is
 * still undeclared and passes the check. The alarm gives the command that declares it, and ends when the chain shows
 * that.
 */
import { z } from 'zod';
import { minerAddress } from '../../../../codec/chain/address.ts';
import { Bitfield } from '../../../../domain/bitfield.ts';
import type { PartitionState } from '../../../../domain/chain/chain.ts';
import { type ActorId, deadlineIndex } from '../../../../domain/ids.ts';
import type { Facts } from '../../../../domain/monitoring/alarms.ts';
import type { Chain } from '../../../../ports/chain.ts';
import { coarseDuration, countOf } from '../../../../text/format.ts';
import type { Needs } from '../../../base/node-base.ts';
import { setupsIn } from '../../../programs/common/setup.ts';
import { undeclared } from '../../../proving/chain/recovery-batch.ts';
import type { MemberDirectory } from '../members/members.ts';
import { rangesText } from '../sectors/alarms/text.ts';
import type { DeadlineSectors, Health, MinerState } from '../sectors/api.ts';
import { findSoftware } from './find-software.ts';
import { MinerNotes, noteType } from './miner-notes.ts';

/**
 * Curio is the last to try: 50 epochs before the cutoff (tasks/window/recover_task.go, `processHeadChange`). It gets 10
 * epochs to read the sectors and to land its message.
 */
const OVERDUE_EPOCHS = 40;
/** The check is repeated until the cutoff, because the operator may still repair a sector. */
const RECHECK_EPOCHS = 10;
/**
 * The check stops after finding more healthy sectors than this, because the software is proving from the same disks.
 */
const NAMED_SECTORS = 20;
const BATCH_SECTORS = 128;
/**
 * One cause often affects every deadline in turn. So a new alarm shares the notification of an open one that is at
 * most this many deadlines earlier.
 */
const SAME_CAUSE_DEADLINES = 4;

const Overdue = z.object({
	deadline: z.int(),
	/** The healthy sectors. If `hasMore` is set, these are only the first. */
	sectors: z.array(z.int()),
	hasMore: z.boolean(),
	/** Alarms with the same number share one notification. */
	outage: z.number(),
});
type Overdue = z.infer<typeof Overdue>;

interface RecoverySources extends Needs<'core' | 'values' | 'alarms'> {
	readonly chain: Chain;
	readonly members: Pick<MemberDirectory, 'list'>;
	readonly health: Pick<Health, 'state' | 'check'>;
}

export class RecoveryWatch {
	readonly #sources: RecoverySources;
	/** One entry for each deadline with an alarm. A check replaces it, and a sector leaves it once it is declared. */
	readonly #overdue: MinerNotes<readonly Overdue[]>;
	/** The epoch in which each miner's last check of its sectors began. */
	readonly #checkedEpochs = new Map<ActorId, number>();

	constructor(sources: RecoverySources) {
		this.#sources = sources;
		this.#overdue = new MinerNotes(sources, noteType<readonly Overdue[]>('overdue-recoveries', z.array(Overdue)));
	}

	/** Call this at every head. Calls for one miner must not overlap. Rejects with `chain-…` or the signal's reason. */
	async check(miner: ActorId, signal: AbortSignal): Promise<void> {
		const { chain, health } = this.#sources;
		const state = health.state(miner);
		if (state === undefined) return;
		const { height, key } = state.head;
		const upcoming = state.deadlines.find((deadline) => isNearCutoff(deadline, height));
		if (upcoming === undefined || undeclared(upcoming.partitions).size === 0) return;
		const isDue = height - (this.#checkedEpochs.get(miner) ?? -Infinity) >= RECHECK_EPOCHS;
		// Between two checks, an open alarm still needs the chain's state, so that it ends as soon as a declaration lands.
		const hasAlarm = (): boolean => this.#entriesOf(miner).some(({ deadline }) => deadline === upcoming.index);
		if (!isDue && !hasAlarm()) return;
		// The cached state of a large miner can be older than the program's declaration.
		const partitions = await chain.partitions(miner, deadlineIndex(upcoming.index), key);
		this.#dropDeclared(miner, upcoming.index, partitions);
		if (!isDue) return;
		this.#checkedEpochs.set(miner, height);
		// The chain refuses every declaration of a miner with fee debt, which has its own alarm.
		if ((await chain.availableBalance(miner, key)) < 0n) return;
		this.#record(state, upcoming.index, await this.#findHealthy(miner, undeclared(partitions), signal));
	}

	/** Call this at every head, with all miners that are not known to be active. */
	updateAlarms(miners: readonly ActorId[]): void {
		const { alarms, health } = this.#sources;
		for (const miner of this.#checkedEpochs.keys()) if (!miners.includes(miner)) this.#checkedEpochs.delete(miner);
		this.#overdue.keepOnly(miners);
		const raised = new Map<string, Facts<'recovery-undeclared'>>();
		for (const [miner, entries] of this.#overdue.list()) {
			const state = health.state(miner);
			if (state === undefined) continue;
			for (const { deadline } of entries)
				this.#dropDeclared(miner, deadline, state.deadlines[deadline]?.partitions ?? []);
			for (const entry of this.#entriesOf(miner))
				raised.set(`${minerAddress(miner)} deadline ${entry.deadline}`, this.#describe(state, entry));
		}
		alarms.replace('recovery-undeclared', raised);
	}

	async #findHealthy(miner: ActorId, faulty: Bitfield, signal: AbortSignal): Promise<readonly number[]> {
		const all = [...faulty];
		const healthy: number[] = [];
		for (let from = 0; from < all.length && healthy.length <= NAMED_SECTORS; from += BATCH_SECTORS) {
			const batch = Bitfield.of(all.slice(from, from + BATCH_SECTORS));
			const { good } = await this.#sources.health.check(miner, batch, { signal });
			healthy.push(...good);
		}
		return healthy;
	}

	#record({ miner, deadlines }: MinerState, deadline: number, healthy: readonly number[]): void {
		const entries = this.#entriesOf(miner);
		const distanceOf = (entry: Overdue): number => (deadline - entry.deadline + deadlines.length) % deadlines.length;
		const related = entries.findLast((entry) => distanceOf(entry) <= SAME_CAUSE_DEADLINES);
		const found: Overdue = {
			deadline,
			sectors: healthy.slice(0, NAMED_SECTORS),
			hasMore: healthy.length > NAMED_SECTORS,
			// A new outage gets a number that is unique for the miner and the deadline, and the same on every chain node.
			outage: related?.outage ?? miner * deadlines.length + deadline,
		};
		this.#store(miner, [...entries.filter((entry) => entry.deadline !== deadline), found]);
	}

	#dropDeclared(miner: ActorId, deadline: number, partitions: readonly PartitionState[]): void {
		const left = undeclared(partitions);
		const entries = this.#entriesOf(miner).map((entry) =>
			entry.deadline === deadline ? { ...entry, sectors: entry.sectors.filter((sector) => left.has(sector)) } : entry,
		);
		this.#store(miner, entries);
	}

	#entriesOf(miner: ActorId): readonly Overdue[] {
		return this.#overdue.list().get(miner) ?? [];
	}

	#store(miner: ActorId, entries: readonly Overdue[]): void {
		const open = entries.filter(({ sectors }) => sectors.length > 0);
		this.#overdue.set(miner, open.length > 0 ? open : null);
	}

	#describe(state: MinerState, { deadline, sectors, hasMore, outage }: Overdue): Facts<'recovery-undeclared'> {
		const { core, members, values } = this.#sources;
		const { program } = findSoftware(members.list(), setupsIn(values), state.miner);
		const times = state.deadlines[deadline] as DeadlineSectors;
		const miner = minerAddress(state.miner);
		const counted = countOf(sectors.length, 'faulty sector');
		const named = hasMore ? `more than ${counted}` : `${counted} (${rangesText(sectors)})`;
		const finding = `${program.name} has declared no recovery for ${named} of ${miner} that the mesh can prove.`;
		const facts = { miner, deadline, outage };
		if (!isNearCutoff(times, state.head.height)) {
			const reason = `${finding} It missed the last cutoff of deadline ${deadline}.`;
			const advice = `Make sure that it can read the sectors and pay for a message. It tries again two deadlines before deadline ${deadline}.`;
			return { ...facts, reason, advice };
		}
		const epochsLeft = times.faultCutoff - state.head.height;
		const timeLeft = coarseDuration(epochsLeft * core.longEpochMs());
		const periodStart = times.open - deadline * state.current.challengeWindow;
		const command = program.recoverAdvice?.({
			miner: state.miner,
			periodStart,
			deadline,
			sectors: hasMore ? null : sectors,
		});
		return {
			...facts,
			title: `Healthy sectors stay faulty for another day unless declared within ${timeLeft}`,
			epochsLeft,
			reason: `${finding} The cutoff of deadline ${deadline} is in ${timeLeft}. After that, this power stays lost for another day.`,
			advice: `${command ?? 'Declare the recovery with your miner software.'} If it cannot read the sectors, repair that first.`,
		};
	}
}

function isNearCutoff({ faultCutoff }: DeadlineSectors, epoch: number): boolean {
	return epoch < faultCutoff && faultCutoff - epoch <= OVERDUE_EPOCHS;
}
