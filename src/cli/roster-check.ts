/**
 * Warns of what a roster edit would take from the mesh: a miner's last member with some role, the only copy of sectors,
 * the capacity for a deadline, or the last member that sends notifications.
 *
 * roster-edit.ts calls it before it delivers an edit. Only a wrong network stops the edit. Everything else is a
 * warning, which is printed with the command that undoes the edit.
 */
import { isDeepStrictEqual } from 'node:util';
import { minerAddress } from '../codec/chain/address.ts';
import { expected, PosterError } from '../domain/errors.ts';
import type { ActorId } from '../domain/ids.ts';
import { canonicalNetwork } from '../domain/network.ts';
import {
	hasSender,
	isAssigned,
	isGranted,
	minerIds,
	type Role,
	type Roster,
	type RosterMiner,
	type RosterPeer,
} from '../domain/roster.ts';
import { checkNetwork, grantedPeers, loadConfig, requiredRoles, takesRequests } from '../node/entry/config.ts';
import type { Home } from '../node/entry/home.ts';
import type { NodeRow, NodesReport } from '../node/entry/reports.ts';
import { countOf } from '../text/format.ts';
import { minersText } from '../text/lists.ts';
import { type ControlClient, unlessOlder } from './control-client.ts';
import { forecastWarnings } from './forecast-warnings.ts';

interface Change {
	readonly home: Home;
	readonly node: ControlClient | undefined;
	readonly before: Roster;
	readonly after: Roster;
}

/** Returns the warnings. Rejects `chain-network` or `config-test-parameters` for a network that this machine contradicts. */
export async function checkEdit(change: Change): Promise<readonly string[]> {
	const removed = minerIds(change.before).filter((miner) => !minerIds(change.after).includes(miner));
	const network = await networkWarnings(change);
	const lacks = [...(await roleWarnings(change)), ...(await sectorWarnings(change))];
	return [
		...network,
		...(removed.length > 0 ? [`the mesh no longer proves or watches ${named(removed)}.`] : []),
		// The forecast would only repeat a missing role or copy.
		...(lacks.length > 0 ? lacks : await deadlineWarnings(change)),
		...(await receiverWarnings(change)),
	];
}

async function networkWarnings({ home, node, before, after: { network } }: Change): Promise<readonly string[]> {
	if (network === before.network) return [];
	const { connectFullNode, fullNodesOf } = await import('../node/entry/miners.ts');
	const loaded = await loadConfig(home.paths.config).catch(expected);
	const config = loaded instanceof Error ? undefined : loaded;
	const asked = await (config?.chain && connectFullNode(fullNodesOf(config)).catch(expected));
	// A node can have its full node from a flag. It follows only one that is on the roster's network.
	const followed = (await node?.get('/status'))?.chain === 'following' ? canonicalNetwork(before.network) : undefined;
	const found = asked === undefined || asked instanceof Error ? followed : asked.network;
	if (found !== undefined && found !== canonicalNetwork(network)) {
		throw new PosterError('chain-network', `the full node of this machine is on ${found}, not on ${network}`, {
			advice: `Nothing was changed. If the miners are on ${network}, first set chain.url in ${home.paths.config} to a full node of that network.`,
		});
	}
	if (config !== undefined) checkNetwork(config, network);
	if (found !== undefined) return [];
	return [`no full node confirmed the name ${network}. The mesh ignores every full node that reports another one.`];
}

async function roleWarnings(change: Change): Promise<readonly string[]> {
	const report = await change.node?.get('/nodes').catch(unlessOlder);
	// First assume that no miner is in watch mode, which needs fewer roles. If nothing is missing even then, we need not
	// ask for the modes.
	if (newLacks(change, report, []).length === 0) return [];
	const { miners = [] } = (await change.node?.get('/modes').catch(unlessOlder)) ?? {};
	return newLacks(
		change,
		report,
		miners.flatMap(({ miner, mode }) => (mode === 'watch' ? miner : [])),
	);
}

/**
 * One warning for each role or adapter that a miner lacks after the edit, but did not lack before. It also counts as
 * lacking if all its members are down. `watched` are the miners in watch mode. Without a report, each member is assumed
 * to be up and to match the roster.
 */
function newLacks(
	{ before, after }: Change,
	report: NodesReport | undefined,
	watched: readonly string[],
): readonly string[] {
	const rows = new Map(report?.nodes.map((row) => [row.id, row]));
	const adaptersOf = ({ id }: RosterPeer): NodeRow['adapters'] => rows.get(id)?.adapters;
	const canDo = (peer: RosterPeer, role: Role, { miner, sender }: RosterMiner): boolean => {
		const { configuredRoles, submits } = rows.get(peer.id) ?? {};
		if (role !== 'submitter') return configuredRoles?.includes(role) ?? true;
		// `submits` lists the miners whose key a member has found, but it looks for a key only once the roster gives it the
		// role and the sender. If this edit gives it either, assume that it can sign.
		const hasLooked =
			before.miners.some((old) => old.miner === miner && old.sender === sender) &&
			before.peers.some((old) => old.id === peer.id && isGranted(old, role, miner));
		return !hasLooked || (submits?.includes(miner) ?? true);
	};
	// What a miner lacks under a roster, such as "prover node" or "running chain node".
	const lacks = ({ peers }: Roster, entry: RosterMiner): readonly string[] => {
		const { miner } = entry;
		const had = (role: Role): boolean => grantedPeers(before.peers, role, miner).length > 0;
		const isWatched = watched.includes(minerAddress(miner)) || (!hasSender(entry) && had('chain'));
		const isRequested = report === undefined ? had('prover') : takesRequests(before.peers, miner, adaptersOf);
		const withAdapter = (all: readonly RosterPeer[]): readonly RosterPeer[] =>
			all.filter(
				(peer) => isAssigned(peer, miner) && adaptersOf(peer)?.some(({ miners }) => miners?.includes(miner) ?? true),
			);
		const lack = (what: string, able: readonly RosterPeer[]): readonly string[] => {
			if (able.length === 0) return [what];
			return able.every(({ id }) => rows.get(id)?.state === 'down') ? [`running ${what}`] : [];
		};
		return [
			...requiredRoles(entry, isWatched, isRequested).flatMap((role) =>
				lack(
					`${role} node`,
					grantedPeers(peers, role, miner).filter((peer) => canDo(peer, role, entry)),
				),
			),
			...(withAdapter(before.peers).length > 0 ? lack('adapter', withAdapter(peers)) : []),
		];
	};
	const added = after.miners.flatMap((entry) => {
		const old = before.miners.flatMap((one) => (one.miner === entry.miner ? lacks(before, one) : []));
		const isOld = (what: string): boolean => old.some((one) => what === one || what === `running ${one}`);
		return lacks(after, entry).flatMap((what) => (isOld(what) ? [] : { what, miner: entry.miner }));
	});
	return [...Map.groupBy(added, ({ what }) => what)].map(
		([what, group]) => `the mesh has no ${what} for ${named(group.map(({ miner }) => miner))}.`,
	);
}

async function sectorWarnings({ node, before, after }: Change): Promise<readonly string[]> {
	const warnings: string[] = [];
	for (const peer of before.peers) {
		const kept = after.peers.find(({ id }) => id === peer.id);
		const dropped = minerIds(after).filter(
			(miner) => isGranted(peer, 'storage', miner) && !(kept && isGranted(kept, 'storage', miner)),
		);
		if (dropped.length === 0) continue;
		const report = await node?.post('/miners', {}).catch(expected);
		const summaries = report instanceof Error ? [] : (report?.miners ?? []);
		const held = new Map(summaries.map(({ minerId, lostWith }) => [minerId, lostWith[peer.name] ?? 0]));
		const count = dropped.reduce((sum, miner) => sum + (held.get(miner) ?? 0), 0);
		const harmed = dropped.filter((miner) => held.get(miner));
		const unknown = dropped.filter((miner) => !held.has(miner));
		if (count > 0) {
			warnings.push(
				`only ${peer.name} holds ${countOf(count, 'sector')} of ${named(harmed)}, which the mesh can no longer read.`,
			);
		}
		if (unknown.length > 0) {
			warnings.push(
				`${peer.name} may hold the only copy of sectors of ${named(unknown)}. This node cannot check that now.`,
			);
		}
	}
	return warnings;
}

async function deadlineWarnings({ node, before, after }: Change): Promise<readonly string[]> {
	const grantsOf = ({ peers }: Roster) => peers.map(({ id, roles, slots, miners }) => ({ id, roles, slots, miners }));
	const old = new Map(grantsOf(before).map((grant) => [grant.id, grant]));
	const changed = grantsOf(after).filter((grant) => old.has(grant.id) && !isDeepStrictEqual(grant, old.get(grant.id)));
	const removed = [...old.keys()].filter((id) => !after.peers.some((peer) => peer.id === id));
	// The mesh sends nothing for a miner without a sender.
	const senderless = after.miners.filter(
		(entry) => !hasSender(entry) && before.miners.some((one) => one.miner === entry.miner && hasSender(one)),
	);
	if (node === undefined || changed.length + removed.length + senderless.length === 0) return [];
	const modes = Object.fromEntries(senderless.map(({ miner }) => [minerAddress(miner), 'shadow' as const]));
	return forecastWarnings(node, { changed, removed, modes });
}

async function receiverWarnings({ node, before, after }: Change): Promise<readonly string[]> {
	const gone = before.peers.flatMap(({ id, name }) => (after.peers.some((peer) => peer.id === id) ? [] : name));
	if (gone.length === 0) return [];
	const { notifiers = [] } = (await node?.get('/alerts').catch(unlessOlder)) ?? {};
	const isLast = notifiers.length > 0 && notifiers.every((name) => gone.includes(name));
	return isLast ? ['the mesh has no member with [alerts], so it notifies nobody.'] : [];
}

function named(miners: readonly ActorId[]): string {
	return minersText(miners.map(minerAddress));
}
