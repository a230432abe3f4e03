/** Checks that the miners' live sectors are stored. */
import { minerAddress } from '../../codec/chain/address.ts';
import { Bitfield } from '../../domain/bitfield.ts';
import type { Roster } from '../../domain/roster.ts';
import type { ChainChecks } from '../../node/entry/doctor.ts';
import { servedMinerIds } from '../../node/entry/home.ts';
import {
	type ExaminedNode,
	type Finding,
	type Findings,
	fail,
	ok,
	type StatusReport,
	skip,
	warn,
} from '../../node/entry/reports.ts';
import type { VanillaSource } from '../../ports/vanilla.ts';
import { countOf } from '../../text/format.ts';

const storageNodeCount = ({ peers }: Roster): number => peers.filter(({ roles }) => roles.includes('storage')).length;

/** A running node knows the whole mesh. */
export function checkMeshCoverage(roster: Roster, { miners, meshAlarms }: StatusReport): readonly Finding[] {
	if (storageNodeCount(roster) === 0) return [];
	return miners.map(({ miner, live, noHolder, atRisk }) => {
		const finding = coverageFinding(miner, live, noHolder, atRisk);
		if (noHolder === 0) return finding;
		// Name the incident that already reports the missing sectors. Those that are due have an alarm about `sectors`. If
		// none is due, they are already faulty, and their alarm is about lost `power`.
		const component = atRisk > 0 ? 'sectors' : 'power';
		const incident = meshAlarms.find((one) => one.component === component && one.miners?.includes(miner));
		return incident ? { ...finding, incident: incident.causedBy ?? incident.id } : finding;
	});
}

/** A stopped node can only compare its own storage with the chain. */
export async function* checkOwnCoverage(
	{ home, roster }: ExaminedNode,
	chain: ChainChecks,
	source: VanillaSource | undefined,
): Findings {
	if (source === undefined) return;
	const reported = new Set<string>();
	for (const miner of servedMinerIds(roster, home.identity.id)) {
		const address = minerAddress(miner);
		const [{ pages, problems }, sectors] = await Promise.all([
			source.holdings(miner),
			// With several storage nodes, a sector that is missing here may be on another, so a comparison says nothing.
			storageNodeCount(roster) === 1 ? chain.liveSectors(miner) : undefined,
		]);
		const stored = pages.values().reduce((sum, page) => sum.union(page), Bitfield.empty);
		// Each miner's holdings repeat the problems of the paths.
		for (const { reason, advice } of problems.filter(({ reason }) => !reported.has(reason))) {
			reported.add(reason);
			yield warn(reason, advice ?? 'Repair that storage.');
		}
		const notCompared = `this node stores ${countOf(stored.size, 'sector')} of ${address}; start it to compare the mesh with the chain`;
		const missing = (wanted: Bitfield): number => wanted.subtract(stored).size;
		if (sectors === undefined) yield { ...skip(notCompared), miner: address };
		else yield coverageFinding(address, sectors.live.size, missing(sectors.live), missing(sectors.due));
	}
}

/** `atRisk` are the missing sectors that are due to be proven. */
function coverageFinding(miner: string, live: number, missing: number, atRisk: number): Finding {
	if (missing === 0) return { ...ok(`all ${live} live sectors of ${miner} are stored`), miner };
	const fix =
		'Add the missing paths to [storage], or start their node. On a running node, `poster-node sectors` lists them.';
	const message = `${missing} of ${live} live sectors of ${miner} are on no storage node`;
	return { ...(atRisk > 0 ? fail(message, fix) : warn(`${message}, but no proof needs them now`, fix)), miner };
}
