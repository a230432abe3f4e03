/** What `evaluate` finds: one result for each step and miner. */
import { Bitfield } from '../../../domain/bitfield.ts';
import type { PosterError } from '../../../domain/errors.ts';
import { isMissingMethod, isRateLimited, isUnreachable } from '../../../io/chain/rpc/errors.ts';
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

export const PUBLIC_GUIDE = 'docs/guides/public-network.md';
const INSTEAD = `with --full-node (${PUBLIC_GUIDE}#get-a-full-node).`;
const RANGES_SHOWN = 8;

export function notRun(text: string, advice: string): Outcome {
	return { status: 'not-run', text, advice };
}

export function fromError(status: 'failed' | 'not-run', error: PosterError): Outcome {
	const { code, message, meta } = error;
	// An RPC error has the full node's own text. A lite node, for example, only says that it lacks some block.
	const text =
		code === 'chain-rpc' ? `the full node could not answer ${meta['method'] ?? 'a call'}: ${message}` : message;
	return { status, text, advice: adviceFor(error) };
}

/** The advice of a full node's errors names keys of config.toml. `evaluate` has no such file, so this names its flags. */
export function adviceFor(error: PosterError): string {
	if (isMissingMethod(error))
		return `A Lotus gateway lacks this method, and a hosted endpoint may disable it. Name a Lotus, Forest or Venus daemon ${INSTEAD}`;
	if (isRateLimited(error)) return `Wait a few minutes, or name another full node ${INSTEAD}`;
	if (isUnreachable(error))
		return `Check the address, that the full node runs, and any proxy or firewall before it. Or name another ${INSTEAD}`;
	if (error.code === 'chain-permission')
		return `Pass a read token with --token-file, or name another full node ${INSTEAD}`;
	if (error.code === 'chain-rpc')
		return `A lite node lacks the miner's state. Name a full node that is in sync ${INSTEAD}`;
	return error.advice ?? 'Fix that, and run the command again.';
}

export function allRanges(sectors: Bitfield): string {
	return sectors.size === 0 ? '' : rangesText([...sectors]);
}

export function firstRanges({ runs, size }: Bitfield): string {
	return rangesText([...Bitfield.ofRuns(runs.slice(0, RANGES_SHOWN))], size);
}
