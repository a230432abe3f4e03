/** What `evaluate` finds: one result for each step and miner. */
import { Bitfield } from '../../../domain/bitfield.ts';
import type { PosterError } from '../../../domain/errors.ts';
import { rangesText } from '../../monitoring/observations/sectors/alarms/text.ts';

export const STEPS = ['sectors', 'read', 'landed-proof', 'own-proof'] as const;
export type StepName = (typeof STEPS)[number];

export interface Outcome {
	/** `not-run`: the step lacks its means, so it shows nothing about the miner. */
	readonly status: 'passed' | 'failed' | 'not-run';
	readonly text: string;
	readonly details?: readonly string[];
	/** Set unless the step passed. */
	readonly advice?: string | undefined;
	/** The figures behind the text. A set of sectors is written as `1-3,7`. */
	readonly facts?: Readonly<Record<string, string | number | boolean | null>>;
}

export interface StepResult extends Outcome {
	readonly step: StepName;
	/** Null if the result holds for all miners. */
	readonly miner: string | null;
}

const RANGES_SHOWN = 8;

export function notRun(text: string, advice: string): Outcome {
	return { status: 'not-run', text, advice };
}

export function fromError(status: 'failed' | 'not-run', { code, message, advice, meta }: PosterError): Outcome {
	// The message is the full node's own. A lite node, for example, only says that it lacks some block.
	if (code === 'chain-rpc') {
		return {
			status,
			text: `the full node could not answer ${meta['method'] ?? 'a call'}: ${message}`,
			advice: "A lite node or a gateway lacks the miner's state. Name a full node that is in sync with --full-node.",
		};
	}
	return { status, text: message, advice: advice ?? 'Fix that, and run the command again.' };
}

export function allRanges(sectors: Bitfield): string {
	return sectors.size === 0 ? '' : rangesText([...sectors]);
}

export function firstRanges({ runs, size }: Bitfield): string {
	return rangesText([...Bitfield.ofRuns(runs.slice(0, RANGES_SHOWN))], size);
}
