/** The local storage paths that are worth reading. */
import { Bitfield } from '../../../domain/bitfield.ts';
import type { Holdings } from '../../../ports/vanilla.ts';

/** In the order of `folderOf`. A scan also reports the paths that came from Lotus or Damocles. */
export function pathsOf(holdings: Holdings | undefined, configured: readonly string[]): readonly string[] {
	return holdings?.paths?.map(({ path }) => path) ?? configured;
}

/** Why the path cannot be read now. */
export function outageOf({ problems }: Holdings, path: string): string | undefined {
	return problems.find((problem) => problem.path === path && problem.kind !== 'slow')?.reason;
}

export function heldIn(pages: Holdings['pages']): Bitfield {
	return Bitfield.concat([...pages].sort(([a], [b]) => a - b).map(([, sectors]) => sectors));
}
