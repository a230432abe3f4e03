/** Rehearses the reading of each key file. A running submitter signs from memory, so a lost file would first fail a restart. */
import { readKeyFiles } from '../../../adapters/chain/key-file-wallet.ts';
import { shellCommand } from '../../../domain/shell.ts';
import { walletsOf } from '../../base/config/served-miners.ts';
import type { Needs } from '../../base/node-base.ts';
import { IN_FULL_NODE, type Wallets } from '../../proving/chain/wallets.ts';
import { ownProblem } from './parts.ts';
import { DiskCheck, withTimeout } from './patience.ts';
import type { Step, StepSource } from './step.ts';

interface Fault {
	readonly cause: string;
	readonly advice: string;
}

export function keyFileSteps({
	settings,
	core,
	clock,
	wallet,
}: Needs<'settings' | 'core' | 'clock'> & {
	readonly wallet?: Pick<Wallets, 'sendersInFiles'> | undefined;
}): StepSource {
	const paths = (): readonly string[] => walletsOf(settings.current.submitter).filter((path) => path !== IN_FULL_NODE);
	const problemOf = async (path: string): Promise<Fault | undefined> => {
		const { errors, directory } = await readKeyFiles([path]);
		const [error] = errors;
		if (error !== undefined) {
			const file = String(error.meta['path']);
			const restore = error.code === 'wallet-key-mode' ? 'Run' : `Export the sender's key to ${file} again, then run`;
			return {
				cause: `its next start would fail: ${error.message}`,
				advice: `${restore} \`${shellCommand(['chmod', '600', file])}\`.`,
			};
		}
		if (directory === undefined) return undefined;
		const { keys } = await readKeyFiles(paths());
		const gone = wallet?.sendersInFiles().find((sender) => !keys.has(sender));
		if (gone === undefined) return undefined;
		const advice = `Export the key to ${path}/${gone}.key again, and give that file mode 0600.`;
		return { cause: `its next start would not find the key of ${gone}`, advice };
	};
	const checks = new Map<string, DiskCheck<Fault | undefined>>();
	const check = async (path: string, signal: AbortSignal): Promise<Fault | undefined> => {
		const disk = checks.get(path) ?? new DiskCheck(() => problemOf(path).finally(() => checks.delete(path)));
		checks.set(path, disk);
		const found = await disk.run(signal);
		if (found !== 'hung') return found;
		return {
			cause: `${path} does not respond`,
			advice: `Restore the disk or mount of ${path}. \`dmesg\` shows its errors.`,
		};
	};
	const stepOf = (path: string): Step => ({
		step: 'key-file',
		target: path,
		miners: [],
		async run(attempt) {
			const problem = await withTimeout(clock, attempt, (signal) => check(path, signal));
			if (problem === undefined) return [];
			const reason = `The running node still signs, but ${problem.cause}`;
			return [ownProblem({ core }, 'key-file-unusable', path, { reason, advice: problem.advice, path })];
		},
	});
	return () => paths().map(stepOf);
}
