/** The miners that a submitter cannot sign for. The other submitters do not wait for its turn (turns.ts). */
import { z } from 'zod';
import { KEYLESS } from '../../../codec/mesh/keyless.ts';
import { limits } from '../../../domain/limits.ts';
import { renewedValue } from '../../base/messaging/shared-values.ts';
import type { Needs } from '../../base/node-base.ts';
import type { Wallets } from './wallets.ts';

const KEYLESS_MINERS = renewedValue(
	KEYLESS,
	limits.operationsEpochs,
	z.array(z.int()).max(limits.rosterMiners).readonly(),
);

export function publishKeyless({ tasks, values }: Needs<'tasks' | 'values'>, wallet: Wallets): void {
	tasks.onChange('keyless', limits.operationsPollMs, () => {
		if (wallet.isEnabled) values.publish(KEYLESS_MINERS, '', wallet.keylessMiners());
	});
}
