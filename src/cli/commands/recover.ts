import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { limits } from '../../domain/limits.ts';
import type { RecoverReport } from '../../node/operations/recovery/report.ts';
import { connectControl } from '../control-client.ts';
import { EXIT, usageError } from '../exit.ts';
import { printResult } from '../output.ts';
import { openLine } from '../progress-line.ts';
import { recoverProgress, renderRecover } from '../render/recover.ts';
import type { MinerOptions } from './deadlines.ts';

export async function recover(sectors: readonly number[], { home, miner, json }: MinerOptions): Promise<void> {
	if (sectors.length > limits.recoverSectors) {
		throw usageError(
			`at most ${limits.recoverSectors} sectors can be named`,
			'Name none to recover all faulty sectors.',
		);
	}
	const node = await connectControl(home);
	const request = { id: randomUUID(), miner, sectors };
	const poll = (): Promise<RecoverReport> => node.post('/recover', request, 3 * limits.callHandlerMs);
	const line = openLine(process.stderr);
	let report = await poll();
	try {
		for (; report.state === 'running'; report = await poll()) {
			if (!json && report.deadlines.length > 0) line.show(...recoverProgress(report));
			await sleep(limits.watchMs);
		}
	} finally {
		line.done();
	}
	printResult(json, report, () => renderRecover(report));
	if (report.state !== 'done') process.exitCode = EXIT.failed;
}
