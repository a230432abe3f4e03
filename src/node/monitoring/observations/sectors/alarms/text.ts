/**
 * Formats sector lists and places for alarms and the CLI. A shortened list always says how many sectors it omits.
 *
 * Example: `rangesText([1, 2, 3, 7], 16)` is `1-3,7 and 12 more`. The path /disk1 on node a is `a:/disk1`.
 */
import { Bitfield } from '../../../../../domain/bitfield.ts';

/** Pass `total` if `sectors` is only the beginning of a longer list. */
export function rangesText(sectors: readonly number[], total: number = sectors.length): string {
	const ranges = Bitfield.of(sectors).runs.map(({ start, end }) => (end - start === 1 ? start : `${start}-${end - 1}`));
	if (ranges.length === 0) return '-';
	return `${ranges.join(',')}${total > sectors.length ? ` and ${total - sectors.length} more` : ''}`;
}

export function placeText({ node, path }: { readonly node: string; readonly path: string | null }): string {
	return path === null ? node : `${node}:${path}`;
}
