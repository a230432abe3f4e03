/** Writes and reads a snapshot of the core in one go. The recorder does both in steps. */
import type { State } from '../../src/core/poster.ts';
import { Packer } from '../../src/core/recording/packer.ts';
import { putSnapshot, readSnapshot } from '../../src/core/recording/snapshot.ts';
import { Unpacker } from '../../src/core/recording/unpacker.ts';

export function encodeSnapshot(state: State): Uint8Array {
	const packer = new Packer();
	for (const _ of putSnapshot(packer, state));
	return packer.take();
}

export function decodeSnapshot(bytes: Uint8Array): State {
	return readSnapshot(new Unpacker().read(bytes));
}
