/** Reading order: sectors that were sealed one after another mostly lie on one disk, and the others would stand idle. */
import { limits } from '../../domain/limits.ts';

/** In this order those that are read at a time come from the whole list, and so from all disks. */
export function spread<T>(items: readonly T[]): T[] {
	const step = Math.ceil(items.length / limits.vanillaWindow);
	return [...Map.groupBy(items, (_, i) => i % step).values()].flat();
}
