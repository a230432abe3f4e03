/** Lets new machines join through this node, follows rotations of the mesh key, and shares the node's parameters. */

import { isPosterError } from '../../domain/errors.ts';
import { sectorSizeOf } from '../../domain/proofs/parameters.ts';
import type { PoStProofType } from '../../domain/proofs/proof.ts';
import type { Chain } from '../../ports/chain.ts';
import type { RosterKeeper } from '../base/membership/roster-keeper.ts';
import type { Needs } from '../base/node-base.ts';
import { pullParams, serveParams } from '../proving/params/exchange.ts';
import { listParameters, PARAMETER_LIST } from '../proving/params/listing.ts';
import { paramsRoute } from '../proving/params/route.ts';
import { admission } from './join/admission.ts';
import type { MeshSettings } from './join/messages.ts';
import { type RotationParts, startRotation } from './rotation/start.ts';

export interface JoinParts extends RotationParts, Needs<'config' | 'streams'> {
	readonly keeper: RosterKeeper;
	readonly net: RotationParts['net'] & { serveGuests(admit: ReturnType<typeof admission>): Promise<void> };
	/** Undefined without a full node. */
	readonly chain: Chain | undefined;
	/** The types that this node can prove. */
	readonly proofTypes: readonly PoStProofType[];
}

export async function startSetup(node: JoinParts): Promise<void> {
	const { home, clock, log, streams, roster, queries, keeper, net } = node;
	const { proofs, winning, epochMs = null } = node.config;
	const settings = async (): Promise<MeshSettings> => ({
		sectorSizes: proofs.sectorSizes ?? [...new Set((await proofTypes(node)).map(sectorSizeOf))],
		testParameters: proofs.testParameters !== undefined,
		winning: winning !== undefined,
		epochMs,
	});
	queries.handle(PARAMETER_LIST, () => listParameters(proofs));
	serveParams(streams, proofs.testParameters ?? proofs.params);
	paramsRoute(node.control, { roster, pull: (...request) => pullParams(streams, ...request) });
	await startRotation(node);
	await net.serveGuests(admission({ home, keeper, clock, log, settings }));
}

/** The miners' proof types. Without a full node, the types that this node can prove. */
async function proofTypes({ chain, proofTypes: provable, roster }: JoinParts): Promise<readonly PoStProofType[]> {
	if (chain === undefined) return provable;
	try {
		const { key } = await chain.head();
		const infos = await Promise.all(roster().miners.map(({ miner }) => chain.minerInfo(miner, key)));
		return infos.map(({ windowPoStProofType }) => windowPoStProofType);
	} catch (error) {
		if (!isPosterError(error)) throw error;
		return provable;
	}
}
