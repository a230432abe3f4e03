/** Lets invited machines join through this node and fetch its parameters. */
import { isPosterError } from '../../domain/errors.ts';
import { sectorSizeOf } from '../../domain/parameters.ts';
import type { PoStProofType } from '../../domain/proof.ts';
import { serveParams } from '../proving/params/exchange.ts';
import { listParameters, PARAMETER_LIST } from '../proving/params/listing.ts';
import { admission } from '../setup/join/admission.ts';
import type { MeshSettings } from '../setup/join/messages.ts';
import type { Context } from './context.ts';

export async function serveJoins(context: Context): Promise<void> {
	const { options, services, keeper, queries } = context;
	const { clock, log, net } = services;
	const { proofs, winning, epochMs = null } = options.config;
	const settings = async (): Promise<MeshSettings> => ({
		sectorSizes: proofs.sectorSizes ?? [...new Set((await proofTypes(context)).map(sectorSizeOf))],
		testParameters: proofs.testParameters !== undefined,
		winning: winning !== undefined,
		epochMs,
	});
	queries.handle(PARAMETER_LIST, () => listParameters(proofs));
	// Published parameters are served with the other protocols.
	if (proofs.testParameters !== undefined) serveParams(net.streams, proofs.testParameters);
	await net.serveGuests(admission({ home: options.home, keeper, clock, log, settings }));
}

/** The miners' proof types. Without a full node, the types that this node can prove. */
async function proofTypes({
	services: { chain, proofTypes: provable },
	keeper,
}: Context): Promise<readonly PoStProofType[]> {
	if (chain === undefined) return provable;
	try {
		const { key } = await chain.head();
		const infos = await Promise.all(keeper.current.roster.miners.map(({ miner }) => chain.minerInfo(miner, key)));
		return infos.map(({ windowPoStProofType }) => windowPoStProofType);
	} catch (error) {
		if (!isPosterError(error)) throw error;
		return provable;
	}
}
