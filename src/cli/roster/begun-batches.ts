/**
 * Once the mesh has sent part of a deadline, the chain may refuse the miner software's message for the rest. So a change
 * that would stop the mesh from sending waits until that deadline has landed or closed.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { limits } from '../../domain/limits.ts';
import { minersText } from '../../text/lists.ts';
import type { ControlClient } from '../client/control-client.ts';
import { printRemark } from '../terminal/output.ts';

export async function untilBatchesAreSent(node: ControlClient, affected: readonly string[]): Promise<void> {
	const partlySent = async (): Promise<readonly string[]> =>
		(await node.get('/modes')).miners
			.filter((row) => row.isPartlySent && affected.includes(row.miner))
			.map(({ miner }) => miner);
	const miners = await partlySent();
	if (miners.length === 0) return;
	printRemark(
		`Waiting until the open deadline of ${minersText(miners)} has landed. The mesh has sent part of it, so the chain may refuse the rest from your miner software. To accept that loss, add --force.`,
	);
	while ((await partlySent()).length > 0) await sleep(limits.watchMs);
}
