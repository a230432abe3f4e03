/** Finds or builds the native worker for commands that run without a node, and shows build progress. */
import type { OnProgress } from '../demo/preparation.ts';
import { prepareNative } from '../demo/preparation.ts';
import { progressText } from '../demo/progress-text.ts';
import { openLine } from '../terminal/progress-line.ts';

export async function nativeWorker(signal?: AbortSignal): Promise<string> {
	using line = openLine(process.stderr);
	const show: OnProgress = (progress) => line.show('native worker', progressText(progress), progress.share ?? 0);
	return await prepareNative(show, signal);
}
