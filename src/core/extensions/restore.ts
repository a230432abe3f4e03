import { nodeId } from '../../domain/ids.ts';
import { type StoreReader, storedStatements } from '../runtime/index.ts';
import type { Uses } from './state.ts';
import { extensionsOf, onExtension } from './statements.ts';

export function extensionReaders(state: Uses<'roster' | 'extensions'>): readonly StoreReader[] {
	return [
		{
			prefix: 'ext',
			restore: storedStatements(state, 'ext', (statement) => onExtension(state, statement)),
			isOrphan: ([author = '', ...key]) => !extensionsOf(state, nodeId(author)).has(key.join('/')),
		},
	];
}
