import { proofShape } from '../../domain/proofs/proof.ts';
import { readNumbers, type StoreReader } from '../runtime/index.ts';
import { setDurations } from './estimates.ts';
import type { Uses } from './state.ts';

export function slotReaders(state: Uses<'durations'>): readonly StoreReader[] {
	return [
		{
			prefix: 'd',
			restore: (value, [type]) => {
				const proofType = Number(type);
				// Throws for an unknown proof type.
				proofShape(proofType);
				setDurations(state, proofType, readNumbers(value));
			},
		},
	];
}
