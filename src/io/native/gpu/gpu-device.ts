/** The simulator's fake worker creates its GPU slots through this class. */
import type { ProverSlot } from '../../../ports/prover.ts';
import { GpuSlot } from './gpu-slot.ts';
import type { GpuWatch } from './gpu-watch.ts';

export class GpuDevice {
	readonly slots: readonly ProverSlot[];

	constructor([slot]: readonly [ProverSlot], watch: GpuWatch) {
		this.slots = [new GpuSlot(slot, watch)];
	}
}
