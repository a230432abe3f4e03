/**
 * The limits that an operator can meet, and those that several files share, grouped by subject. Any other limit stands
 * beside its use. Every queue, map, frame, timeout and retry needs a limit with a reason.
 */

import { adapterLimits } from './limits/adapters.ts';
import { coreLimits } from './limits/core.ts';
import { devnetLimits } from './limits/devnet.ts';
import { fullNodeLimits } from './limits/full-node.ts';
import { healthLimits } from './limits/health.ts';
import { monitoringLimits } from './limits/monitoring.ts';
import { networkLimits } from './limits/network.ts';
import { nodeLimits } from './limits/node.ts';
import { operationLimits } from './limits/operations.ts';
import { operatorLimits } from './limits/operator.ts';
import { protocolLimits } from './limits/protocol.ts';
import { provingLimits } from './limits/proving.ts';
import { rehearsalLimits } from './limits/rehearsal.ts';
import { requestLimits } from './limits/requests.ts';
import { setupLimits } from './limits/setup.ts';

export const limits = {
	...operatorLimits,
	...protocolLimits,
	...coreLimits,
	...networkLimits,
	...provingLimits,
	...requestLimits,
	...setupLimits,
	...fullNodeLimits,
	...healthLimits,
	...rehearsalLimits,
	...nodeLimits,
	...monitoringLimits,
	...operationLimits,
	...adapterLimits,
	...devnetLimits,
} as const;
