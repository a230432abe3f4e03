/**
 * Rehearses the reading of each key file. A running submitter signs with the keys in its memory, so a lost file would
 * otherwise go unnoticed until the next start.
 *
 * Invariant: the files are read with `readKeyFiles`, as at a start, and the keys in use are left as they are.
 *
 * Example: someone gives sender.key the mode 0644. The node goes on signing, but the step reports `key-file-unusable`
 * and advises `chmod 600`.
 */

import type { Diagnosis } from '../../../../domain/monitoring/alarms.ts';
import { readKeyFiles } from '../../../../io/chain/wallets/key-file-wallet.ts';
import { shellCommand } from '../../../../text/shell.ts';
import { walletsOf } from '../../../base/config/served-miners.ts';
import { IN_FULL_NODE, type Wallets } from '../../../proving/chain/wallets.ts';
import { DiskCheck, hungFacts } from './disk-check.ts';
import { type LocalParts, ownProblem } from './parts.ts';
import type { Step, StepSource } from './step.ts';

interface KeyFileParts extends Pick<LocalParts, 'settings' | 'core' | 'clock'> {
	readonly wallet?: Pick<Wallets, 'sendersInFiles'> | undefined;
}

export function keyFileSteps({ settings, core, clock, wallet }: KeyFileParts): StepSource {
	const paths = (): readonly string[] => walletsOf(settings.current.submitter).filter((path) => path !== IN_FULL_NODE);
	const problemOf = async (path: string): Promise<Diagnosis | undefined> => {
		const { errors, directory } = await readKeyFiles([path]);
		const [error] = errors;
		if (error !== undefined) {
			const file = String(error.meta['path']);
			const restore = error.code === 'wallet-key-mode' ? 'Run' : `Export the sender's key to ${file} again, then run`;
			return {
				reason: `its next start would fail: ${error.message}`,
				advice: `${restore} \`${shellCommand(['chmod', '600', file])}\`.`,
			};
		}
		// A directory of keys still reads without an error after one is deleted, so look for each key that is in use.
		if (directory === undefined) return undefined;
		const { keys } = await readKeyFiles(paths());
		const gone = wallet?.sendersInFiles().find((sender) => !keys.has(sender));
		if (gone === undefined) return undefined;
		const advice = `Export the key to ${path}/${gone}.key again, and give that file mode 0600.`;
		return { reason: `its next start would not find the key of ${gone}`, advice };
	};
	/** The reads in progress, by path. An entry is removed when its read ends. */
	const checks = new Map<string, DiskCheck<Diagnosis | undefined>>();
	const stepOf = (path: string): Step => ({
		step: 'key-file',
		target: path,
		miners: [],
		async run(attempt) {
			const disk = checks.getOrInsertComputed(
				path,
				() => new DiskCheck(clock, () => problemOf(path).finally(() => checks.delete(path))),
			);
			const found = await disk.run(attempt);
			if (found === undefined) return [];
			const { reason, advice } = found === 'hung' ? hungFacts(path) : found;
			const facts = { reason: `A running node still signs, but ${reason}`, advice, path };
			return [ownProblem({ core }, 'key-file-unusable', path, facts)];
		},
	});
	return () => paths().map(stepOf);
}
