/**
 * All limits of the program, grouped by subject. Every queue, map, frame, timeout and retry needs an entry with a
 * reason. `docs/limits.md` is generated from these files.
 */

import { compatLimits } from './limits/compat.ts';
import { coreLimits } from './limits/core.ts';
import { devnetLimits } from './limits/devnet.ts';
import { fullNodeLimits } from './limits/full-node.ts';
import { healthLimits } from './limits/health.ts';
import { monitoringLimits } from './limits/monitoring.ts';
import { networkLimits } from './limits/network.ts';
import { nodeLimits } from './limits/node.ts';
import { operationLimits } from './limits/operations.ts';
import { protocolLimits } from './limits/protocol.ts';
import { provingLimits } from './limits/proving.ts';
import { recoveryLimits } from './limits/recovery.ts';
import { rehearsalLimits } from './limits/rehearsal.ts';
import { repairLimits } from './limits/repair.ts';
import { requestLimits } from './limits/requests.ts';
import { setupLimits } from './limits/setup.ts';
import { storageLimits } from './limits/storage.ts';

export const limits = {
	...protocolLimits,
	...coreLimits,
	...recoveryLimits,
	...networkLimits,
	...provingLimits,
	...storageLimits,
	...repairLimits,
	...requestLimits,
	...setupLimits,
	...fullNodeLimits,
	...healthLimits,
	...rehearsalLimits,
	...nodeLimits,
	...monitoringLimits,
	...operationLimits,
	...compatLimits,
	...devnetLimits,
} as const;
