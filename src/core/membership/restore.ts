import { nodeId } from '../../domain/ids.ts';
import { keys, readNumbers, type StoreReader } from '../runtime/index.ts';
import { keysFingerprint } from './peers.ts';
import { peerOf, type Uses } from './state.ts';

/** Restores the statement counters and distrusted peers. Every start uses the next incarnation. */
export function membershipReaders(state: Uses<'identity' | 'peers'>): readonly StoreReader[] {
	const { identity } = state;
	return [
		{
			prefix: keys.incarnation,
			restore: (value) => {
				identity.incarnation = (readNumbers(value)[0] ?? 0) + 1;
			},
		},
		{
			prefix: keys.sequence,
			restore: (value) => {
				identity.sequence = readNumbers(value)[0] ?? 0;
				identity.reserved = identity.sequence;
			},
		},
		{
			prefix: 'e',
			restore: (value, [peer = '']) => {
				const [until = -1, fingerprint] = readNumbers(value);
				if (fingerprint === keysFingerprint(state)) peerOf(state, nodeId(peer)).distrustedUntil = until;
			},
			isOrphan: ([peer = '']) => (state.peers.get(nodeId(peer))?.distrustedUntil ?? -1) < 0,
		},
	];
}
