/** Asks the running node which deadlines a roster edit or a change of mode would put at risk. */
import { expected } from '../../domain/errors.ts';
import { safeText } from '../../text/safe-text.ts';
import type { ControlClient, Posts } from '../client/control-client.ts';

/** A node that is too old or cannot forecast gives no warning, because that must not block the change. */
export async function forecastWarnings(
	node: ControlClient,
	change: Posts['/plan/change']['body'],
): Promise<readonly string[]> {
	const answer = await node.post('/plan/change', change).catch(expected);
	return answer instanceof Error ? [] : answer.warnings.map(safeText);
}
