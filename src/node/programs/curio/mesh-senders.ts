/**
 * The senders that `roster miner senders` has created for Curio's miners. Its steps keep Curio from sending with them,
 * so the mesh must not expect Curio to pay from one. The roster cannot tell us, because it gets a sender only some time
 * after the owner has added the address.
 */
import { isAbsolute } from 'node:path';
import { z } from 'zod';
import { expected, isPosterError } from '../../../domain/errors.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { keyFileOf, readKeyFile } from '../../../io/chain/key-file-wallet.ts';
import { servedMinerIds, walletsOf } from '../../base/config/served-miners.ts';
import type { SharedValues, ValueType } from '../../base/messaging/shared-values.ts';
import { type SetupPorts, setupsIn, UNKNOWN_SETUP } from '../common/setup.ts';

/** The subject is the miner's actor id. The member with the key file need not be the one with Curio's record. */
const CREATED_SENDER: ValueType<string> = {
	name: 'created-sender',
	schema: z.string(),
	epochs: limits.retentionEpochs,
	renew: true,
};

/** Funding a new sender and restarting Curio take longer than this. */
const READ_PAUSE_MS = 60_000;

export function shareCreatedSenders(ports: SetupPorts): void {
	ports.tasks.every('curio-senders', READ_PAUSE_MS, () => publishKeyFiles(ports));
}

async function publishKeyFiles({ settings, roster, core, values }: SetupPorts): Promise<void> {
	// The full node's wallet is the only entry that is no path.
	const folders = walletsOf(settings.current.submitter).filter(isAbsolute);
	for (const folder of folders) {
		for (const miner of servedMinerIds(roster(), core.self)) {
			if (setupsIn(values)('curio', miner) === UNKNOWN_SETUP) continue;
			const key = await readKeyFile(keyFileOf(folder, miner)).catch(expected);
			if (!isPosterError(key)) values.publish(CREATED_SENDER, String(miner), key.address);
		}
	}
}

export function createdSenders(values: SharedValues, miner: ActorId): string[] {
	return values.list(CREATED_SENDER).flatMap(({ subject, value }) => (subject === String(miner) ? value : []));
}
