/** Asks the running node which deadlines a roster edit or a change of mode would put at risk. */
import { expected } from '../../domain/errors.ts';
import { safeText } from '../../text/safe-text.ts';
import type { ControlClient, Posts } from '../client/control-client.ts';
import { lossError } from '../process/exit.ts';

/**
 * Rejects `would-lose-sectors` if nothing would prove such a deadline, unless `force` is set. A node that cannot
 * forecast gives no warning, because that must not block the change.
 */
export async function forecastWarnings(
	node: ControlClient,
	change: Posts['/plan/change']['body'],
	force: boolean | undefined,
): Promise<readonly string[]> {
	const answer = await node.post('/plan/change', change).catch(expected);
	if (answer instanceof Error) return [];
	if (answer.loss !== undefined && !force) throw lossError(safeText(answer.loss), 'Nothing was changed.');
	return answer.warnings.map(safeText);
}
