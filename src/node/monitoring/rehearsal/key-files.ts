/** Rehearses the reading of each key file. A running submitter signs from memory, so a lost file would first fail a restart. */
import { readKeyFile } from '../../../adapters/chain/key-file-wallet.ts';
import { expected } from '../../../domain/errors.ts';
import type { Needs } from '../../base/node-base.ts';
import { IN_FULL_NODE } from '../../proving/chain/wallets.ts';
import { ownProblem } from './parts.ts';
import type { Step, StepSource } from './step.ts';

export function keyFileSteps({ config, core }: Needs<'config' | 'core'>): StepSource {
	const paths = new Set(config.submitter?.miners.map(({ wallet }) => wallet).filter((path) => path !== IN_FULL_NODE));
	const steps = [...paths].map(
		(path): Step => ({
			step: 'key-file',
			target: path,
			miners: [],
			async run() {
				const error = await readKeyFile(path).catch(expected);
				if (!(error instanceof Error)) return [];
				const reason = `The running node still signs, but its next start would fail: ${error.message}`;
				const advice =
					error.code === 'wallet-key-mode'
						? `Run \`chmod 600 ${path}\`.`
						: `Export the sender's key to ${path} again, then run \`chmod 600 ${path}\`.`;
				return [ownProblem({ core }, 'key-file-unusable', path, { reason, advice, path })];
			},
		}),
	);
	return () => steps;
}
