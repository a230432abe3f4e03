/** Adds what a running Curio says, which overrules its saved layers. */

import { minerAddress } from '../../../../codec/chain/address.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import { minersText } from '../../../../text/lists.ts';
import { endpointsFromEnv } from '../../../base/config/values/environment.ts';
import type { Search } from '../../common/discovery.ts';
import { serversOf } from '../../common/processes.ts';
import { addCurioPaths, curioAddresses, findCurioCluster } from './cluster.ts';

export async function askApi(search: Search): Promise<void> {
	const { findings, attach = 'curio', env, processes, isFirstNode } = search;
	// Curio is not asked if --attach names another program. A node that joins an existing mesh needs only its storage
	// paths from Curio, so it does not ask if it already has those.
	if (attach !== 'curio') return;
	if (!isFirstNode && findings.get('storage') !== undefined) return;
	const savedLayers = findings.all('software').find(({ program }) => program === 'curio');
	const addresses = curioAddresses(env, processes);
	if (savedLayers === undefined && addresses.length === 0) return;
	const cluster = await findCurioCluster(addresses, search);
	if (cluster === undefined) return;
	const { api, miners, admin } = cluster;
	// Curio prefers this variable to its layers (`resolveChainAPIInfo` in its deps package).
	const variables = serversOf(processes, 'curio')[0]?.env ?? {};
	const fromVariable = await findings.optional("Curio's full node", async () =>
		endpointsFromEnv(variables, 'FULLNODE_API_INFO'),
	);
	const fullNodes = fromVariable ?? savedLayers?.fullNodes;
	// A Curio without miners, such as one that serves only PDP, proves nothing.
	if (miners.length > 0)
		findings.add({ origin: 'Curio', software: { program: 'curio', api, miners, fullNodes, isRunning: true } });
	if (savedLayers !== undefined) {
		findings.addRunning({ origin: 'Curio', fullNodes: fromVariable });
		replaceSavedMiners(search, savedLayers.miners ?? [], miners);
	}
	if (admin !== undefined && findings.get('storage') === undefined)
		await findings.optional("Curio's storage paths", () => addCurioPaths(admin, findings));
	findings.add({ origin: 'Curio', clusterAdmin: admin });
}

/**
 * The saved layers may be out of date, so the miners of the running cluster replace theirs. Miners from other paths in
 * --from stay. For example, the layers name f01000 and f01001, and a Lotus repo adds f02000. If the cluster has only
 * f01000, the result is f01000 and f02000.
 */
function replaceSavedMiners(
	{ findings, hasGivenMiners }: Search,
	saved: readonly ActorId[],
	running: readonly ActorId[],
): void {
	if (hasGivenMiners || running.length === 0) return;
	const before = findings.get('miners') ?? [];
	const gone = saved.filter((miner) => !running.includes(miner));
	const added = running.filter((miner) => !before.includes(miner));
	if (gone.length + added.length === 0) return;
	findings.override({ origin: 'Curio', miners: [...before.filter((miner) => !gone.includes(miner)), ...added] });
	if (gone.length > 0) {
		findings.notes.push(
			`Skipped ${minersText(gone.map(minerAddress))}, which the saved settings name, but no running machine of Curio does. To choose the miners yourself, pass --miner.`,
		);
	}
}
