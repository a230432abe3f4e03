import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ActorId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { RecoverReport } from '../../node/operations/recovery/report.ts';
import { connectControl } from '../control-client.ts';
import { EXIT, usageError } from '../exit.ts';
import { printJson, printText } from '../output.ts';
import { openLine } from '../progress-line.ts';
import { recoverProgress, renderRecover } from '../render/recover.ts';

export interface RecoverOptions {
	readonly home: string;
	readonly miner?: ActorId;
	readonly json?: boolean;
}

export async function recover(sectors: readonly number[], { home, miner, json }: RecoverOptions): Promise<void> {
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
	if (json) printJson(report);
	else printText(renderRecover(report));
	if (report.state !== 'done') process.exitCode = EXIT.failed;
}
