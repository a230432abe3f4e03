/** Checks the storage paths and the coverage of the miners' sectors. */

import { probeStorage } from '../../adapters/native/probe-storage.ts';
import type { Listing } from '../../adapters/native/storage-probes.ts';
import { minerAddress } from '../../codec/address.ts';
import { Bitfield } from '../../domain/bitfield.ts';
import type { VanillaSource } from '../../ports/vanilla.ts';
import type { ChainChecks } from './chain.ts';
import { type ExaminedNode, type Finding, type Findings, fail, ok, skip, warn } from './finding.ts';

const MOUNT_FIX = 'Mount the disk, or correct [storage] paths. A path contains sealed/ and cache/.';

export async function* checkStorage({ config }: ExaminedNode): Findings {
	const paths = config.storage?.paths ?? [];
	const listings = await probeStorage('inspect', [paths]);
	yield* paths.map((path, i) => pathFinding(path, listings[i] ?? null));
}

function pathFinding(path: string, listing: Listing | null): Finding {
	if (listing === null) return fail(`${path} does not answer`, 'Repair the mount or its server.');
	const { entries, failure } = listing;
	if (failure === null) {
		return entries.length > 0 ? ok(`${path} is readable`) : fail(`${path} has no sector directories`, MOUNT_FIX);
	}
	const grant = "Give the node's user read access, for example through Lotus's group.";
	return fail(`cannot read ${path}: ${failure.message}`, failure.code === 'EACCES' ? grant : MOUNT_FIX);
}

/** A running node knows the whole mesh. A stopped one can only compare its own storage with the chain. */
export async function* checkCoverage(
	node: ExaminedNode,
	chain: ChainChecks,
	source: VanillaSource | undefined,
): Findings {
	const { running, roster, miners } = node;
	const storageNodes = roster.peers.filter(({ roles }) => roles.includes('storage')).length;
	if (running !== undefined) {
		if (storageNodes > 0)
			yield* (running.status.miners ?? []).map((one) => coverage(one.miner, one.live, one.noHolder));
		return;
	}
	if (source === undefined) return;
	for (const { miner } of miners) {
		const address = minerAddress(miner);
		const { pages, problems } = await source.holdings(miner);
		const held = pages.values().reduce((sum, page) => sum.union(page), Bitfield.empty);
		const live = storageNodes === 1 ? await chain.liveSectors(miner) : undefined;
		for (const { reason } of problems) yield warn(reason, 'Repair that storage.');
		yield live === undefined
			? skip(`this node stores ${held.size} sectors of ${address}; start it to compare the mesh with the chain`)
			: coverage(address, live.size, live.subtract(held).size);
	}
}

function coverage(miner: string, live: number, missing: number): Finding {
	if (missing === 0) return ok(`all ${live} live sectors of ${miner} are stored`);
	return fail(
		`${missing} of ${live} live sectors of ${miner} are on no storage node`,
		'Add the missing paths to [storage], or start their node. On a running node, `poster-node sectors` lists them.',
	);
}
