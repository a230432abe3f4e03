/** Shows the running node's verdicts. The other checks read the config file, which the node may not have loaded. */
import { stat } from 'node:fs/promises';
import type { Verdict } from '../../node/monitoring/verdict/api.ts';
import type { StatusReport } from '../../node/operations/control/api.ts';
import { verdictText } from '../render/verdict.ts';
import { type Finding, skip, warn } from './finding.ts';

const STATUSES = { safe: 'ok', 'at-risk': 'fail', unknown: 'warn' } as const;

export function checkVerdicts(status: StatusReport | undefined): readonly (Finding & { readonly verdict?: Verdict })[] {
	if (status?.verdicts === undefined) return [skip('needs a running node of release 0.4 or later')];
	return status.verdicts.map((verdict) => ({
		status: verdict.cause === 'no-sectors' ? 'skip' : STATUSES[verdict.state],
		message: verdictText(verdict),
		fix: verdict.advice ?? (verdict.cause === 'member-absent' ? 'Start that node, unless it is restarting.' : null),
		verdict,
	}));
}

export async function* checkEdits(file: string, status: StatusReport | undefined): AsyncGenerator<Finding> {
	const changedMs = (await stat(file).catch(() => undefined))?.mtimeMs ?? 0;
	if (status === undefined || changedMs <= status.startedWallMs) return;
	yield warn(
		`${file} changed after the node started. The checks read the file, and the verdict describes the running node`,
		'Restart the node to apply the change.',
	);
}
