import { nodeId, workIdOf } from '../../domain/ids.ts';
import { type StoreReader, storedStatements } from '../runtime/index.ts';
import { onHoldings } from './holdings.ts';
import { onRefusal } from './refusals.ts';
import type { Uses } from './state.ts';

export function sectorReaders(state: Uses<'roster' | 'partitions' | 'holdings' | 'refusals'>): readonly StoreReader[] {
	return [
		{
			prefix: 'h',
			restore: storedStatements(state, 'hold', (statement) => onHoldings(state, statement)),
			isOrphan: ([peer, miner]) => !state.holdings.statements.has(`${peer}/${miner}`),
		},
		{
			prefix: 'f',
			restore: storedStatements(state, 'ref', (statement) => onRefusal(state, statement)),
			isOrphan: ([id = '', peer = '']) => state.refusals.get(workIdOf(id))?.has(nodeId(peer)) !== true,
		},
	];
}
