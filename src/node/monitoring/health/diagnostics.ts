/**
 * Lets `compute` check a deadline's sectors first, and then prove only the good ones. The mesh would otherwise wait for
 * a missing sector until its latest start time. Leaving a sector out gives the same statement as skipping it.
 */
import { Bitfield } from '../../../domain/bitfield.ts';
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import type { DryRun, DryRunRequest } from '../../proving/chain/dry-run.ts';
import type { HealthMonitor } from './monitor.ts';
import { type CheckReport, checkDeadline, type DeadlineCheck } from './reports.ts';
import { CANCEL_DRY_RUN, DRY_RUN } from './wire.ts';

export interface Diagnostics {
	/** Reads the run without announcing it. Undefined if no chain node supports that. */
	plan(request: DryRunRequest): Promise<DryRun | undefined>;
	check(check: DeadlineCheck): Promise<CheckReport>;
	/** `retract` cancels the run at its announcer. */
	announce(request: DryRunRequest): Promise<{ readonly made: DryRun; readonly retract: () => Promise<unknown> }>;
}

const DEFAULTS = { includeFaulty: false, excluded: Bitfield.empty };

export function diagnosticsOf(health: HealthMonitor): Diagnostics {
	const { queries } = health.ports;
	return {
		plan: (request) =>
			health.ask(DRY_RUN, { ...DEFAULTS, ...request, announce: false }).catch((error: unknown) => {
				if (isPosterError(error, 'chain-no-node', 'chain-unknown-miner') && !request.includeFaulty) return undefined;
				throw error;
			}),
		check: (check) => checkDeadline(health, check),
		announce: (request) =>
			health.onChainNode(request.miner, async (id) => {
				const made = await queries.ask(id, DRY_RUN, { ...DEFAULTS, ...request, announce: true }).catch(explainTooLong);
				return { made, retract: () => queries.ask(id, CANCEL_DRY_RUN, made.challenge) };
			}),
	};
}

function explainTooLong(error: unknown): never {
	if (!isPosterError(error, 'query-too-long')) throw error;
	throw new PosterError('compute-too-many-skips', 'too many sectors are bad to prove the rest in one run', {
		advice: 'Prove one partition at a time with --partition.',
	});
}
