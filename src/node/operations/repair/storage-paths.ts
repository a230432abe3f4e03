/** The local storage paths that are worth reading. */
import { limits } from '../../../domain/limits.ts';
import type { Holdings } from '../../../ports/vanilla.ts';

/** In the order of `folderOf`. A scan also reports the paths that came from Lotus or Damocles. */
export function pathsOf(holdings: Holdings | undefined, configured: readonly string[]): readonly string[] {
	return holdings?.paths?.map(({ path }) => path) ?? configured;
}

/** Why the path cannot be read now. */
export function outageOf({ problems }: Holdings, path: string): string | undefined {
	return problems.find((problem) => problem.path === path && problem.kind !== 'slow')?.reason;
}

/** Runs `read` for a few paths at a time. */
export async function forEachPath<Path>(paths: Iterable<Path>, read: (path: Path) => Promise<void>): Promise<void> {
	const left = [...paths].values();
	const lane = async (): Promise<void> => {
		for (const path of left) await read(path);
	};
	await Promise.all(Array.from({ length: limits.repairPathsAtOnce }, lane));
}
