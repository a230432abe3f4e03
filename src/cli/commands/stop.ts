/** `stop` and `stop --drain`. */

import { setTimeout as sleep } from 'node:timers/promises';
import { isPosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import { homePaths } from '../../node/base/home/home.ts';
import { lockHolder } from '../../node/base/home/lock.ts';
import type { MaintenanceReport } from '../../node/monitoring/planning/maintenance.ts';
import type { ControlEvent, StatusReport } from '../../node/operations/control/api.ts';
import { type ControlClient, connectControl } from '../control-client.ts';
import { printJson, printRemark, printText } from '../output.ts';
import { countOf } from '../render/count.ts';
import { stopWarning } from '../render/plan.ts';

export interface StopOptions {
	readonly home: string;
	readonly drain?: boolean;
	readonly json?: boolean;
}

/** Without `drain`, this returns before the shutdown is complete. */
export async function stop({ home, drain, json }: StopOptions): Promise<void> {
	const node = await connectControl(home);
	const { id, pid } = await node.get<StatusReport>('/status');
	if (!drain) {
		await node.post('/stop', {});
		if (json) printJson({ stopping: true, pid });
		else printText(`The node (process ${pid}) is releasing its leases and shutting down.`);
		return;
	}
	await warnIfNeeded(node, id);
	const ending = new AbortController();
	const unproven = watchFailures(await node.events(ending.signal));
	const { proofs } = await node.post<{ proofs: number }>('/drain', {});
	if (proofs > 0 && !json) {
		printRemark(`Waiting for ${countOf(proofs, 'running proof')}. To stop at once, run \`poster-node stop\`.`);
	}
	while ((await lockHolder(homePaths(home).lock))?.pid === pid) await sleep(limits.watchMs);
	ending.abort();
	const failed = await unproven;
	if (json) printJson({ stopping: true, pid, proofs, failed });
	else printText(`The node (process ${pid}) has stopped.`);
}

/** Counts the proofs that end without a result. */
async function watchFailures(events: AsyncIterable<ControlEvent>): Promise<number> {
	let failed = 0;
	try {
		for await (const {
			type,
			facts: { reason, work, cause },
		} of events) {
			if (type !== 'release' || (reason !== 'failed' && reason !== 'unverified')) continue;
			failed++;
			printRemark(`The proof of ${String(work).slice(0, 8)} failed (${cause}). Another prover must repeat it.`);
		}
	} catch {
		// The node breaks the stream when it stops.
	}
	return failed;
}

async function warnIfNeeded(node: ControlClient, id: string): Promise<void> {
	try {
		const warning = stopWarning(await node.get<MaintenanceReport>(`/maintenance?node=${id}&minutes=1`));
		if (warning !== null) printRemark(warning);
	} catch (error) {
		if (!isPosterError(error, 'plan-no-deadlines', 'member-unknown')) throw error;
		printRemark('This node cannot tell whether a deadline needs it.');
	}
}
