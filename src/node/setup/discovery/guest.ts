/** The guest profile leaves the memory, CPU time and cards of a machine to the miner's own programs. */
import type { Table } from '../../base/config/normalize.ts';
import type { Survey } from './survey.ts';

const LOWEST_PRIORITY = 19;

/** The flags override this layer. An external prover is left out, because it may use any card and any amount of memory. */
export function guestLayer({ shared }: Survey): Table {
	return {
		prover: { slots: 1, memory_mode: 'low', ...('prover' in shared && { external: [] }) },
		native: { nice: LOWEST_PRIORITY },
	};
}

export function guestNote({ flags: { gpus = [] } }: Survey): string {
	const cards = gpus.length === 0 ? 'no GPU unless you pass --gpus' : 'only the GPUs of --gpus';
	return `Beside the miner's own programs, the prover uses the low memory mode, the lowest priority and ${cards}. To give a node more, edit prover.memory_mode, native.nice and prover.slots in its config.toml (docs/proving.md#beside-a-miner).`;
}
