/** Formats the miners' verdicts, the same way for every command. */
import { styleText } from 'node:util';
import { safeText } from '../../domain/safe-text.ts';
import { countOf, duration, powerText } from '../../domain/text.ts';
import type { Verdict } from '../../node/monitoring/verdict/api.ts';

const STATES = {
	safe: { text: 'safe', style: 'green' },
	'at-risk': { text: 'AT RISK', style: 'red' },
	unknown: { text: 'unknown', style: 'yellow' },
} as const;

/** One line per miner. Nodes before release 0.4 report no verdicts. */
export function renderVerdicts(verdicts: readonly Verdict[] = []): readonly string[] {
	return verdicts.map((verdict) => styleText(STATES[verdict.state].style, verdictText(verdict)));
}

export function verdictText(verdict: Verdict): string {
	const { miner, state, reason, powerBytes, leftMs, evidenceAgeMs, warnings } = verdict;
	const figures = [
		powerBytes === null ? [] : `${powerText(powerBytes)} of power`,
		leftMs === null ? [] : `${duration(leftMs)} left`,
		evidenceAgeMs === null ? [] : `evidence ${duration(evidenceAgeMs)} old`,
		state === 'safe' && warnings.length > 0 ? countOf(warnings.length, 'warning') : [],
	].flat();
	const text = state === 'safe' && verdict.requestsOnly ? 'ready' : STATES[state].text;
	return safeText(`${miner}: ${text}${figures.length === 0 ? '' : ` (${figures.join(', ')})`}. ${reason}`);
}
