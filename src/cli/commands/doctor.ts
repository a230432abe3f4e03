/** `doctor` checks what a deadline needs and prints the fix for each problem. */

import { minerAddress } from '../../codec/chain/address.ts';
import { BUILD_MESSAGE } from '../../node/entry/config.ts';
import { openHome } from '../../node/entry/home.ts';
import { loadRoster } from '../../node/entry/roster.ts';
import type { Log } from '../../ports/log.ts';
import { examine, type Target } from '../doctor/examine.ts';
import { askRoot } from '../privileges/index.ts';
import { EXIT } from '../process/exit.ts';
import { renderDoctor } from '../render/doctor.ts';
import { requireMiners, type Scope } from '../render/fleet.ts';
import { printRemark, printResult } from '../terminal/output.ts';

interface DoctorOptions extends Target, Scope {
	readonly report?: string;
	readonly strict?: boolean;
	readonly json?: boolean;
}

export async function doctor({ json, report, strict, ...target }: DoctorOptions): Promise<void> {
	if (target.miner?.length) {
		const { roster } = await loadRoster(await openHome(target.home));
		const miners = roster.miners.map(({ miner }) => ({ miner: minerAddress(miner) }));
		requireMiners(miners, target);
	}
	const log = quietLog();
	const reporter = report === undefined ? undefined : await import('../doctor/report.ts');
	// Without a text, this only checks the target, so that a wrong --report fails before the checks run.
	if (report !== undefined) await askRoot('saveReport', { ...target, report });
	const results = await Array.fromAsync(examine(target, log));
	const findings = {
		ok: results.every(({ status }) => status !== 'fail' && !(strict && status === 'warn')),
		checks: results.map(({ verdict: _verdict, ...result }) => result),
		verdicts: results.flatMap(({ verdict }) => verdict ?? []),
	};
	printResult(json, findings, () => renderDoctor(results, target));
	if (!findings.ok) process.exitCode = EXIT.failed;
	if (report === undefined || reporter === undefined) return;
	const file = await askRoot('saveReport', { ...target, report }, await reporter.reportText(target, findings, log));
	printRemark(`Wrote ${file}. It names your miners, machines and paths, so read it before you share it.`);
}

/** The findings replace the log. Only a build of the worker is announced, because it takes minutes. */
function quietLog(): Log {
	let isShown = false;
	const ignore = (): void => undefined;
	const info = (_facts: object, message: string): void => {
		if (isShown || message !== BUILD_MESSAGE) return;
		isShown = true;
		printRemark('Building the native worker, which takes several minutes.');
	};
	const log: Log = { debug: ignore, info, warn: ignore, error: ignore, child: () => log };
	return log;
}
