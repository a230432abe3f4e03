/**
 * Shares the addresses of the senders that `roster miner senders` has created for Curio's miners.
 *
 * Such a sender becomes a control address, but Curio is set up not to send from it (sender-steps.ts). So the check of
 * Curio's funds must not count its balance. The roster gets a sender only some time after the owner has added the
 * address on chain, so we read the addresses from the key files instead.
 */

import { isAbsolute } from 'node:path';
import { z } from 'zod';
import { expected, isPosterError } from '../../../domain/errors.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { keyFileOf, readKeyFile } from '../../../io/chain/wallets/key-file-wallet.ts';
import { mounts } from '../../../mounts/index.ts';
import { servedMinerIds, walletsOf } from '../../base/config/served-miners.ts';
import { renewedValue, type SharedValues } from '../../base/messaging/shared-values.ts';
import { type SetupPorts, setupsIn, UNKNOWN_SETUP } from '../common/setup.ts';

/** The subject is the miner's actor id. The member with the key file need not be the one with Curio's record. */
const CREATED_SENDER = renewedValue('created-sender', limits.retentionEpochs, z.string());

/** How often the key files are read. That is soon enough, because funding a sender and restarting Curio take longer. */
const READ_PAUSE_MS = 60_000;

export function shareCreatedSenders(ports: SetupPorts): void {
	ports.tasks.every('curio-senders', READ_PAUSE_MS, () => publishKeyFiles(ports));
}

async function publishKeyFiles({ home, settings, roster, core, values }: SetupPorts): Promise<void> {
	const setups = setupsIn(values);
	const miners = servedMinerIds(roster(), core.self).filter((miner) => setups('curio', miner) !== UNKNOWN_SETUP);
	if (miners.length === 0) return;
	// The full node's wallet is the only entry that is no path.
	const folders = new Set(walletsOf(settings.current.submitter).filter(isAbsolute));
	// The config names the new keys only once the node has a write token, which may come after the owner's signature.
	folders.add(home.paths.senderKeys);
	for (const folder of folders) {
		const names = await mounts.readdir(folder).catch(() => []);
		if (names.length === 0) continue;
		for (const miner of miners) {
			const key = await readKeyFile(keyFileOf(folder, miner)).catch(expected);
			if (!isPosterError(key)) values.publish(CREATED_SENDER, String(miner), key.address);
		}
	}
}

export function createdSenders(values: SharedValues, miner: ActorId): string[] {
	return values.list(CREATED_SENDER).flatMap(({ subject, value }) => (subject === String(miner) ? value : []));
}
