/** `recover` has the mesh check faulty sectors now, and waits until the good ones are declared recovered on chain. */

import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ActorId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { RecoverReport } from '../../node/entry/reports.ts';
import { connectControl } from '../client/control-client.ts';
import { forMiners, type MinersOptions, requireOneMiner } from '../client/for-miners.ts';
import { EXIT, usageError } from '../process/exit.ts';
import { recoverProgress, renderRecoveries } from '../render/recover.ts';
import { openLine } from '../terminal/progress-line.ts';

export async function recover(sectors: readonly number[], options: MinersOptions): Promise<void> {
	if (sectors.length > limits.recoverSectors) {
		throw usageError(
			`at most ${limits.recoverSectors} sectors can be named`,
			'Name none to recover all faulty sectors.',
		);
	}
	if (sectors.length > 0) requireOneMiner(options);
	const node = await connectControl(options.home);
	const line = openLine(process.stderr);
	const latest = new Map<string, RecoverReport>();
	const run = async (miner: ActorId | undefined): Promise<RecoverReport> => {
		// The first request starts the recovery. Repeating it with the same id returns its progress.
		const request = { id: randomUUID(), miner, sectors };
		for (;;) {
			const report = await node.post('/recover', request, 3 * limits.callHandlerMs);
			latest.set(report.miner, report);
			if (report.state !== 'running') return report;
			const deadlines = [...latest.values()].flatMap((each) => each.deadlines);
			if (!options.json && deadlines.length > 0) line.show(...recoverProgress({ deadlines }));
			await sleep(limits.watchMs);
		}
	};
	const reports = await forMiners(node, options, {
		run,
		render: renderRecoveries,
		atOnce: limits.minersPerCommand,
		skips: ['recover-mode'],
		line,
	});
	if (reports.some(({ state }) => state !== 'done')) process.exitCode = EXIT.failed;
}
