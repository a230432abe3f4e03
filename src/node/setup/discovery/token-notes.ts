/** Tells the operator which powers the tokens of a new config carry. */

import { expected, isPosterError } from '../../../domain/errors.ts';
import type { Permission } from '../../../io/chain/checks/permissions.ts';
import { parseApiInfo } from '../../../io/chain/rpc/endpoint-url.ts';
import type { Config } from '../../base/config/config.ts';
import { minerPower, signingPower } from '../../base/config/resolve/powers.ts';
import type { Endpoint } from '../../programs/common/findings.ts';
import { fullNodesOf } from '../../proving/chain/chain-settings.ts';
import { requiredPermission } from '../../proving/chain/wallets.ts';
import { askToken } from './probes.ts';

const UNKNOWN = 'A full node did not say what its token permits. `poster-node doctor` shows whether it can sign.';
const READ_ONLY =
	"The token in miner-read-token can only read the cluster's status. Its secret is not saved. The node does not need base.toml, which contains it, so delete that file.";

/** `config` is the draft, whose URLs still contain the tokens. */
export async function tokenNotes(config: Config): Promise<string[]> {
	const software = config.minerSoftware ?? [];
	const chainEndpoints = fullNodesOf(config);
	const chainHrefs = chainEndpoints.map(({ url }) => parseApiInfo(url).href);
	// The miner software's other full nodes. The node only checks their health, so a read token would do.
	const softwareEndpoints = withToken(software.flatMap(({ fullNodes }) => fullNodes));
	const probed = softwareEndpoints.filter(({ url }) => !chainHrefs.includes(parseApiInfo(url).href));
	const notes = await Promise.all([
		...chainEndpoints.map((endpoint) => fullNodeNote(endpoint, requiredPermission(config))),
		...probed.map((endpoint) => fullNodeNote(endpoint, 'read')),
	]);
	// An entry that names a token file comes from a shared config.
	const hasReadToken = withToken(software.flatMap(({ api }) => api)).some(({ tokenFile }) => tokenFile === undefined);
	const readTokenNote = hasReadToken ? READ_ONLY : undefined;
	return [...new Set(notes), minerPower(config), readTokenNote].filter((note) => note !== undefined);
}

async function fullNodeNote(endpoint: Endpoint, needed: Permission): Promise<string | undefined> {
	const facts = await askToken(endpoint).catch(expected);
	return isPosterError(facts) ? UNKNOWN : signingPower(facts, needed);
}

function withToken(entries: readonly (string | Endpoint)[]): Endpoint[] {
	return entries
		.filter((entry) => typeof entry !== 'string')
		.filter(({ url }) => parseApiInfo(url).token !== undefined);
}
