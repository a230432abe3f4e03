/** How one machine of Curio e0294b0f gets its WindowPoSt proofs. It has no fallback to a prover of its own. */

import { COMPUTE_ATTEMPTS } from '../../../support/programs/curio/api.ts';
import { callProve, proveRequest } from '../../../support/programs/curio/cuzk-client.ts';
import { type Caller, type Duty, partitionsOf } from './caller.ts';
import { quietPort } from './quiet-port.ts';

export function curioCaller({ shared, note }): Caller {
	const addresses: string[] = [];

	/**
	 * The machine that failed starts the next attempt before it tells the others (harmony/harmonytask/scheduler.go).
	 * After the last, the task is deleted (task_type_handler.go) and never created again (sql/20230823-wdpost.sql).
	 */
	async function runTask(partition, duty: Duty): Promise<void> {
		for (let attempt = 1; attempt <= COMPUTE_ATTEMPTS && !duty.signal.aborted; attempt++) {
			const request = proveRequest(partition, await shared.vanilla(partition));
			// lib/cuzk/client.go resolves one name and keeps gRPC's defaults. A call goes to the first address that connects,
			// fails at once if none does, and has no keepalive.
			const proof = await callProve(`ipv4:${addresses.join(',')}`, request, duty.signal).catch((error) =>
				note(`attempt ${attempt} failed: ${error.message}`),
			);
			if (proof !== undefined) return duty.accept(partition, proof);
		}
		throw new Error(`Curio dropped a partition after ${COMPUTE_ATTEMPTS} attempts`);
	}

	return {
		// One task per partition starts when the deadline opens (`processHeadChange` in compute_task.go). The default
		// `ProveTimeout` in deps/config/types.go is just as long.
		epochs: 60,
		async config() {
			addresses.push(`127.0.0.1:${await quietPort()}`);
			return { curio: { listen: addresses.at(-1) } };
		},
		async prove(duty) {
			await Promise.all(partitionsOf(duty.wanted).map((partition) => runTask(partition, duty)));
		},
	};
}
