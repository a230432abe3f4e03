/**
 * Serves `sectors give-up`, and reports the proofs that are held.
 *
 * The mesh holds back a proof that skips unreadable sectors until shortly before the close, in case they return. An
 * operator who knows that they will not can give them up, and the mesh then no longer waits for them. The decision is
 * replicated to all members, and a later one can undo it.
 */
import { minerAddress } from '../../../codec/chain/address.ts';
import { encodeGiveUp, type GiveUp } from '../../../codec/mesh/give-up.ts';
import { Bitfield } from '../../../domain/bitfield.ts';
import { chunksOf } from '../../../domain/collections/chunks.ts';
import { PosterError } from '../../../domain/errors.ts';
import { type ActorId, epoch } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { minerIds } from '../../../domain/roster.ts';
import { chooseMiner } from '../../base/config/served-miners.ts';
import { badRequest, serve, withBody } from '../../base/control/routes.ts';
import type { Needs } from '../../base/node-base.ts';
import type { HealthMonitor } from '../../monitoring/observations/sectors/monitor.ts';
import { type GiveUpList, GiveUpRequest, type GiveUpResult } from './api.ts';
import { HeldAlarm } from './held-alarm.ts';
import { heldDeadlines, heldRow, sectorSet, standingGiveUps } from './reports.ts';
import { select } from './selection.ts';

/** Longest interval between a submitter's looks at the proofs that it holds. */
const HELD_POLL_MS = 5_000;

type Node = Needs<'core' | 'clock' | 'log' | 'roster' | 'enqueue' | 'alarms' | 'tasks' | 'control'>;

export function startGiveUp(node: Node, health: HealthMonitor) {
	const alarm = new HeldAlarm(node, health);
	const pauseMs = (): number => Math.min(HELD_POLL_MS, Math.max(limits.tickMs, node.core.shortEpochMs()));
	node.tasks.every('held-proofs', pauseMs, (signal) => alarm.update(signal));
	return serve(node.control, {
		'GET /sectors/give-up': () => list(node, health),
		'POST /sectors/give-up': withBody(GiveUpRequest, (request) => decide(node, health, request)),
	});
}

function list({ core, roster }: Node, health: HealthMonitor): GiveUpList {
	return {
		epoch: core.epoch(),
		epochMs: core.longEpochMs(),
		givenUp: minerIds(roster())
			.flatMap((miner) => standingGiveUps(core, miner))
			.map(({ miner, sectors, author, lastClose }) => ({
				...sectorSet(health, miner, sectors),
				by: core.nameOf(author),
				lastClose,
			})),
		held: heldDeadlines(core.heldProofs()).map((held) => heldRow(health, held)),
	};
}

async function decide(node: Node, health: HealthMonitor, request: GiveUpRequest): Promise<GiveUpResult> {
	const { core } = node;
	const { undo, dryRun } = request;
	const miner = chooseMiner(minerIds(node.roster()), request.miner);
	if (!undo && (request.sectors ?? request.deadline ?? request.node ?? request.path) === undefined)
		throw badRequest('select sectors by number, deadline, node or path');
	if (!core.mayGiveUp(miner)) {
		throw new PosterError('give-up-refused', `this node does not work for ${minerAddress(miner)}`, {
			advice: "Nothing was changed. Run the command on one of the miner's chain, storage, prover or submitter nodes.",
		});
	}
	const { sectors, readable } = await select({ core, health }, miner, request);
	const lastClose = epoch(await lastCloseOf(node, health, miner, undo));
	if (!dryRun) await publish(node, { miner, undo, sectors, lastClose });
	return {
		...sectorSet(health, miner, sectors),
		undo,
		dryRun,
		epoch: core.epoch(),
		epochMs: core.longEpochMs(),
		lastClose,
		readable,
		held: heldDeadlines(core.heldProofs()).flatMap((held) => (held.miner === miner ? heldRow(health, held) : [])),
		unreached: core.members('submitter', miner).flatMap(({ name, isUp }) => (isUp ? [] : name)),
	};
}

/**
 * A give-up covers one proving period, and so each sector's next deadline. Later the sector is faulty, and once it has
 * recovered the mesh must wait for it again. An undo lasts as long as what it undoes.
 */
async function lastCloseOf({ core }: Node, health: HealthMonitor, miner: ActorId, undo: boolean): Promise<number> {
	if (undo) return Math.max(...core.giveUps(miner).map(({ lastClose }) => lastClose));
	const summary = health.summaries().find(({ minerId }) => minerId === miner) ?? (await health.refresh(miner));
	return Math.max(core.epoch(), summary.epoch) + summary.provingPeriod;
}

/**
 * Resolves once the core has the decision. A long list of sectors takes several statements. Their versions start at the
 * wall time, but always above the known ones, so that the decision also wins if this clock is behind.
 */
async function publish({ core, clock, enqueue, log }: Node, decision: Omit<GiveUp, 'version'>): Promise<void> {
	const { miner, undo, sectors } = decision;
	let version = Math.max(clock.wallMs(), ...core.giveUps(miner).map((known) => known.version));
	for (const runs of chunksOf(sectors.runs, limits.giveUpRuns)) {
		const part = Bitfield.ofRuns(runs);
		enqueue({ type: 'publish-extension', ...encodeGiveUp({ ...decision, sectors: part, version: ++version }) });
	}
	const until = clock.now() + limits.operatorAnswerMs;
	while (!core.giveUps(miner).some((known) => known.author === core.self && known.version === version)) {
		if (clock.now() >= until) {
			throw new PosterError('give-up-unconfirmed', 'the node has not stored the decision yet', {
				advice: 'Check its disk with `poster-node status`, and the outcome with `poster-node sectors give-up`.',
			});
		}
		await new Promise<void>((resolve) => clock.after(limits.recordPauseMs, resolve));
	}
	log.info({ miner, sectors: sectors.size, undo }, `the operator ${undo ? 'took back' : 'gave up'} sectors`);
}
