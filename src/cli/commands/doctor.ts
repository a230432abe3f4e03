/** `doctor` checks what a deadline needs and prints the fix for each problem. */

import { safeText } from '../../domain/safe-text.ts';
import type { Verdict } from '../../node/monitoring/verdict/api.ts';
import { BUILD_MESSAGE } from '../../node/proving/workers/native-command.ts';
import type { Log } from '../../ports/log.ts';
import { examine, type Target } from '../doctor/examine.ts';
import type { CheckResult } from '../doctor/finding.ts';
import { EXIT } from '../exit.ts';
import { printRemark, printResult, printText } from '../output.ts';

const STATUS_WIDTH = 6;
const CHECK_WIDTH = 12;
const INDENT = ' '.repeat(STATUS_WIDTH + CHECK_WIDTH);

export async function doctor({ json, ...target }: Target & { readonly json?: boolean }): Promise<void> {
	const checks: CheckResult[] = [];
	const verdicts: Verdict[] = [];
	for await (const { verdict, ...result } of examine(target, buildNotice())) {
		if (verdict !== undefined) verdicts.push(verdict);
		checks.push(result);
		if (!json) printText(resultText(result));
	}
	const count = (wanted: CheckResult['status']): number => checks.filter(({ status }) => status === wanted).length;
	const ok = count('fail') === 0;
	printResult(json, { ok, checks, verdicts }, () => `\nFailures: ${count('fail')}. Warnings: ${count('warn')}.`);
	if (!ok) process.exitCode = EXIT.failed;
}

function resultText({ status, check, message, fix }: CheckResult): string {
	const label = status === 'fail' || status === 'warn' ? status.toUpperCase() : status;
	const lines = (fix === null ? message : `${message}\nFix: ${fix}`).split('\n').map((line) => safeText(line));
	return label.padEnd(STATUS_WIDTH) + check.padEnd(CHECK_WIDTH) + lines.join(`\n${INDENT}`);
}

/** The findings replace the log. Only a build of the worker is announced, because it takes minutes. */
function buildNotice(): Log {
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
