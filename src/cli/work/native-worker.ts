/** Finds or builds the native worker for commands that run without a node, and shows build progress. */
import { prepareNative } from '../demo/preparation.ts';
import { progressText } from '../demo/progress-text.ts';
import { openLine } from '../terminal/progress-line.ts';

export async function nativeWorker(signal?: AbortSignal): Promise<string> {
	const line = openLine(process.stderr);
	try {
		return await prepareNative(
			(progress) => line.show('native worker', progressText(progress), progress.share ?? 0),
			signal,
		);
	} finally {
		line.done();
	}
}
