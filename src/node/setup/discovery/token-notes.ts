/** Tells the operator which powers the tokens of a new config carry. */
import { expected, isPosterError } from '../../../domain/errors.ts';
import type { Config } from '../../base/config/config.ts';
import { minerPower, signingPower } from '../../base/config/powers.ts';
import { fullNodesOf } from '../../proving/chain/chain-settings.ts';
import { requiredPermission } from '../../proving/chain/wallets.ts';
import { askToken } from './probes.ts';

const UNKNOWN = 'A full node did not say what its token permits. `poster-node doctor` shows whether it can sign.';

export async function tokenNotes(config: Config): Promise<string[]> {
	const answers = await Promise.all(fullNodesOf(config).map((endpoint) => askToken(endpoint).catch(expected)));
	const notes = answers.map((facts) =>
		isPosterError(facts) ? UNKNOWN : signingPower(facts, requiredPermission(config)),
	);
	return [...new Set(notes), minerPower(config)].filter((note) => note !== undefined);
}
