/** Passes a `recover` request to the first submitter that can serve it. */
import { minerAddress } from '../../../codec/chain/address.ts';
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import { actorId, type NodeId } from '../../../domain/ids.ts';
import { query } from '../../base/messaging/fields.ts';
import { MINER_NODES, type Queries } from '../../base/messaging/queries.ts';
import { RecoverReport, RecoverRequest } from './report.ts';

export const RECOVER = query('recover', MINER_NODES, RecoverRequest, RecoverReport);

/** If a submitter dies, the next one starts the run again and skips what is declared by then. */
export async function forwardRecover(
	queries: Pick<Queries, 'ask'>,
	submitters: readonly { readonly id: NodeId; readonly name: string }[],
	request: RecoverRequest,
): Promise<RecoverReport> {
	const failures: string[] = [];
	for (const { id, name } of submitters) {
		try {
			return await queries.ask(id, RECOVER, request);
		} catch (error) {
			if (!isPosterError(error) || error.code.startsWith('recover-') || error.code === 'query-too-long') throw error;
			failures.push(`; ${name}: ${error.message}`);
		}
	}
	const miner = minerAddress(actorId(request.miner));
	throw new PosterError('recover-no-submitter', `no submitter of ${miner} is available${failures.join('')}`, {
		advice: 'Start a submitter with a working full node.',
	});
}
