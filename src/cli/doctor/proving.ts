/** Reports the parameters, slots and memory of a node whose workers have started. */
import { minerAddress } from '../../codec/address.ts';
import { expected, PosterError } from '../../domain/errors.ts';
import type { ActorId } from '../../domain/ids.ts';
import { circuitName, sectorSizeOf } from '../../domain/parameters.ts';
import type { PoStProofType } from '../../domain/proof.ts';
import { duration } from '../../domain/text.ts';
import type { OpenedWorkers } from '../../node/compose/open-workers.ts';
import type { NodesReport } from '../../node/monitoring/inventory/report.ts';
import { reserveSlotNames } from '../../node/proving/workers/builtin-provers.ts';
import { verifies } from '../../node/proving/workers/native-command.ts';
import { engineText } from '../render/nodes.ts';
import { type ExaminedNode, type Findings, fail, failure, ok, warn } from './finding.ts';

export function* checkParameters(
	{ config }: ExaminedNode,
	{ keys, proofTypes, winningTypes }: OpenedWorkers,
	needed: ReadonlyMap<ActorId, PoStProofType>,
): Findings {
	if (!verifies(config)) return;
	const folder = config.proofs.testParameters ?? config.proofs.params;
	const verifiable = keys.map(({ proofType }) => proofType);
	const names = (types: readonly PoStProofType[]): string => types.map(circuitName).join(', ');
	const proves =
		config.prover === undefined ? '' : `proves ${names([...proofTypes, ...(winningTypes?.provable ?? [])])}; `;
	yield verifiable.length > 0
		? ok(`${proves}verifies ${names(verifiable)}`)
		: fail(`${folder} has no accepted verifying key`, 'Run `poster-node params fetch`.');
	// A slot without filters is meant to prove for every miner.
	const provesAll = config.prover?.slots.some(({ proofTypes, miners }) => !proofTypes && !miners?.length);
	for (const [miner, type] of needed) {
		if (verifiable.includes(type) && (!provesAll || proofTypes.includes(type))) continue;
		yield fail(
			`${folder} lacks valid files for ${circuitName(type)}, which ${minerAddress(miner)} needs`,
			`Run \`poster-node params fetch --size ${sectorSizeOf(type)}\`.`,
		);
	}
}

/** A second worker could disturb the GPUs of a running node, so that node's own report counts. */
export async function* checkSlots({ config, running }: ExaminedNode, opened: OpenedWorkers | undefined): Findings {
	if (config.prover === undefined) return;
	if (running === undefined) {
		for (const [name, probe] of opened?.workers.probes ?? [])
			yield await probe().then(() => ok(`${name} starts`), failure);
		const { engine } = config.proofs;
		const first = engine === 'stock' ? 'rust-fil-proofs' : 'the built-in prover, unless it fails';
		if (opened?.workers.builtIn.size) yield ok(`[proofs] engine is "${engine}", so the node will use ${first}`);
		return;
	}
	const { slots, slotsOut, proofTimes, alarms } = running.status;
	if (slots.length > 0) yield ok(`${slots.length} in service`);
	for (const { slot, reason, advice } of slotsOut) yield fail(`${slot}: ${reason}`, advice ?? "See the node's log.");
	// `checkAlarms` reports a WinningPoSt that is too slow.
	for (const { proof, engine, whole } of proofTimes) {
		if (!proof.startsWith('winning') || alarms.some(({ subject }) => subject === proof)) continue;
		yield ok(`${proof} takes ${duration(whole.p50Ms)} with the ${engine ?? 'stock'} engine`);
	}
	// A node before release 0.5 reports no engines, and other checks report a node that does not answer.
	const report = await running.control.get<NodesReport>('/nodes').catch(expected);
	if (report instanceof PosterError) return;
	for (const row of report.nodes.find(({ self }) => self)?.engines ?? []) {
		const message = `${row.slot}, ${row.proof}: ${engineText(row)}: ${row.reason}`;
		yield row.fix === null ? ok(message) : warn(message, row.fix);
	}
}

export function* checkMemory({ config }: ExaminedNode, { workers }: OpenedWorkers): Findings {
	if (config.prover === undefined) return;
	yield reserveSlotNames(config).every((reserve) => workers.slots.some(({ name }) => name === reserve))
		? ok('the slots fit in memory')
		: warn(
				'the reserve slot does not fit in memory, so a failed GPU has no stand-in here',
				'Add memory, raise [prover] memory_bytes, or remove the slot with reserve = true.',
			);
}
