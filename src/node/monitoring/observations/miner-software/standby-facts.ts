/** Keeps the doubt about the miner software up to date, and passes it to the core's standby rule and to the alarms. */
import { minerAddress } from '../../../../codec/chain/address.ts';
import { unionOf } from '../../../../domain/bitfield.ts';
import { expected } from '../../../../domain/errors.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import { softwareProves } from '../../../../domain/mode.ts';
import type { Chain } from '../../../../ports/chain.ts';
import type { Needs } from '../../../base/node-base.ts';
import { setupsIn } from '../../../programs/common/setup.ts';
import type { MinerModes } from '../../../proving/modes/miner-modes.ts';
import type { History } from '../history/history.ts';
import { meshIsSlower } from '../history/mesh-lead.ts';
import type { Health } from '../sectors/api.ts';
import type { ReportedAlarm } from '../sectors/sector-alarms.ts';
import { type DoubtSources, Doubts, isDown } from './doubt.ts';
import { findSoftware } from './find-software.ts';
import { probedMachines } from './probes/machines.ts';
import { skipAlarm } from './skips/skip-alarm.ts';
import { SkipWatch } from './skips/skip-watch.ts';
import { skipsConcerning } from './skips/skipped-stores.ts';

/** The core gets the facts with each head, so a few updates per epoch are enough. */
const UPDATES_PER_EPOCH = 6;

interface Sources extends DoubtSources, Needs<'roster' | 'tasks'> {
	readonly chain: Chain;
	readonly health: DoubtSources['health'] & Pick<Health, 'check'>;
	readonly history: History;
	readonly modes: MinerModes;
	/** The sector watch adds these to each miner's report. */
	readonly skipAlarms: Map<ActorId, ReportedAlarm>;
}

export function watchStandbyFacts(sources: Sources): void {
	const { core, roster, tasks, modes, skipAlarms } = sources;
	const doubts = new Doubts(sources);
	const skips = new SkipWatch({ ...sources, doubts });
	const isMeshSlower = meshIsSlower(sources, sources.history);
	const pauseMs = (): number => core.shortEpochMs() / UPDATES_PER_EPOCH;
	tasks.onChange('standby-facts', pauseMs, () => {
		const entries = roster().miners.filter((entry) => modes.isKnown && softwareProves(modes.of(entry).mode));
		const standby = modes.minersIn('standby', roster());
		for (const miner of modes.software.keys()) if (!standby.includes(miner)) modes.software.delete(miner);
		for (const miner of skipAlarms.keys()) if (!entries.some((one) => one.miner === miner)) skipAlarms.delete(miner);
		for (const { miner } of entries) {
			doubts.noteFailures(miner);
			// Separate tasks, because a look at a skip reads the chain and the disks, and must not delay a doubt. After a
			// failed read, it is repeated. The full node has its own alarms.
			void tasks.run(`standby-facts/skips/${minerAddress(miner)}`, async (signal) => {
				await skips.check(miner, signal).catch(expected);
			});
			const isStandby = standby.includes(miner);
			updateAlarm(sources, miner, { isStandby, isMeshSlower });
			if (!isStandby) continue;
			void tasks.run(`standby-facts/doubt/${minerAddress(miner)}`, (signal) =>
				updateView(sources, doubts, miner, signal),
			);
		}
	});
}

async function updateView(sources: Sources, doubts: Doubts, miner: ActorId, signal: AbortSignal): Promise<void> {
	const { core, health, members, modes, values } = sources;
	const challenged = health.state(miner)?.deadlines.filter(({ challenge }) => challenge <= core.epoch()) ?? [];
	const suspected = unionOf(await Array.fromAsync(challenged, (deadline) => doubts.in(miner, deadline, signal)));
	modes.software.set(miner, {
		partitionsPerMessage: findSoftware(members.list(), setupsIn(values), miner).program.partitionsPerMessage,
		unreadable: doubts.unreadable(miner),
		suspected,
		isDown: isDown(values, miner),
	});
}

function updateAlarm(
	{ health, members, values, skipAlarms }: Sources,
	miner: ActorId,
	{ isStandby, isMeshSlower }: { readonly isStandby: boolean; readonly isMeshSlower: (miner: ActorId) => boolean },
): void {
	const skips = skipsConcerning(values, members, miner);
	const summary = health.summaries().find(({ minerId }) => minerId === miner);
	if (skips.length === 0 || summary === undefined) {
		skipAlarms.delete(miner);
		return;
	}
	const timing = isMeshSlower(miner) ? 'too-late' : 'in-time';
	const alarm = skipAlarm({
		summary,
		program: findSoftware(members.list(), setupsIn(values), miner).program.name,
		machines: probedMachines(values, members.list(), miner),
		skips,
		standby: isStandby ? timing : undefined,
	});
	skipAlarms.set(miner, alarm);
}
