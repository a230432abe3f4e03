/**
 * A member's answer to the question of `roster miner` (miner-roles.ts): can it do its roles for this miner?
 *
 * Each role has a prerequisite. A chain node must read the miner, a storage node must hold a sector of it, a prover
 * needs a slot for its sector size, and a submitter needs the sender's key. The roster may have gained the miner a
 * moment ago, so the member waits briefly for its scan and its first read of the chain.
 */

import { z } from 'zod';
import { minerAddress } from '../../../codec/chain/address.ts';
import { Bitfield } from '../../../domain/bitfield.ts';
import { expected } from '../../../domain/errors.ts';
import { type ActorId, actorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Diagnosis } from '../../../domain/monitoring/alarms.ts';
import { adviceOf } from '../../../domain/monitoring/setup.ts';
import { sectorSizeOf } from '../../../domain/proofs/parameters.ts';
import { isWindowProofType, type PoStProofType } from '../../../domain/proofs/proof.ts';
import { hasSender, ROLES } from '../../../domain/roster.ts';
import { stepOf } from '../../../io/chain/rpc/errors.ts';
import type { Chain } from '../../../ports/chain.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Verifier } from '../../../ports/verifier.ts';
import { count, list, text, u53 } from '../../base/messaging/bounds.ts';
import { query } from '../../base/messaging/fields.ts';
import { MINER_NODES } from '../../base/messaging/queries.ts';
import type { Needs } from '../../base/node-base.ts';
import type { SetupOf } from '../../monitoring/observations/members/setup.ts';
import type { Wallets } from '../../proving/chain/wallets.ts';

/** Interval at which a member looks for the roster, the sectors and the key of a new miner. */
const ROLE_CHECK_POLL_MS = 50;

/** `proofType` is null until a chain node has read it. */
const Request = z.object({ miner: u53, proofType: count.nullable() });
const Response = z.object({
	proofType: count.nullable(),
	faults: list(z.object({ role: text, reason: text, advice: text }), ROLES.length),
});
export type RoleCheck = z.infer<typeof Response>;

export const ROLE_CHECK = query('role-check', MINER_NODES, Request, Response);

export interface RoleCheckParts extends Needs<'clock' | 'roster' | 'core' | 'queries'> {
	readonly chain: Pick<Chain, 'head' | 'minerInfo'> | undefined;
	/** Tells which programs the member uses, so that the advice shows their commands. */
	readonly setupOf?: SetupOf;
	/** Runs the node's checks once, and returns the roles that their problems stop. */
	readonly checkRoles: (miner: ActorId, signal: AbortSignal) => Promise<RoleCheck['faults']>;
	readonly wallet: Wallets | undefined;
	readonly workers: { readonly verifier: Pick<Verifier, 'keys'> };
}

export function serveRoleChecks(parts: RoleCheckParts): void {
	parts.queries.handle(ROLE_CHECK, async (request, _peer, signal) => {
		const { core, clock, chain } = parts;
		const miner = actorId(request.miner);
		const waitFor = boundedWait(clock, signal);
		const fromChain = await (chain && readProofType(chain, miner).catch(expected));
		const type = typeof fromChain === 'number' ? fromChain : request.proofType;
		const proofType = type !== null && isWindowProofType(type as PoStProofType) ? (type as PoStProofType) : null;
		const prerequisites: Record<string, () => Promise<Diagnosis | undefined>> = {
			chain: async () => (fromChain instanceof Error ? unreadable(miner, fromChain) : undefined),
			storage: async () => ((await waitFor(() => holdsSectors(parts, miner))) ? undefined : noSectors(miner)),
			prover: async () => proverFault(parts, miner, proofType),
			submitter: async () => (await submitterFault(parts, miner, waitFor)) ?? verifierFault(parts, proofType),
		};
		const roles = ROLES.filter((role) => core.hasRole(role, miner));
		const unmet = await Promise.all(roles.map(async (role) => prerequisites[role]?.()));
		// A member that has what a role needs must also pass the role's checks.
		const failed = await parts.checkRoles(miner, signal);
		const address = minerAddress(miner);
		const setup = parts.setupOf?.([core.nameOf(core.self)], address) ?? {};
		const faults = roles.flatMap((role, index) => {
			const fault = unmet[index] ?? failed.find((one) => one.role === role);
			if (fault === undefined) return [];
			return [{ role, reason: fault.reason, advice: adviceOf({ ...fault, miner: address }, setup) }];
		});
		return { proofType, faults };
	});
}

/** Returns a function that waits for a condition. All its calls end within `limits.roleCheckWaitMs` from now. */
export function boundedWait(clock: Clock, signal?: AbortSignal): (isTrue: () => boolean) => Promise<boolean> {
	const end = clock.now() + limits.roleCheckWaitMs;
	return async (isTrue) => {
		while (!isTrue() && clock.now() < end) await clock.sleep(ROLE_CHECK_POLL_MS, signal);
		return isTrue();
	};
}

async function readProofType(chain: Pick<Chain, 'head' | 'minerInfo'>, miner: ActorId): Promise<PoStProofType> {
	return (await chain.minerInfo(miner, (await chain.head()).key)).windowPoStProofType;
}

function unreadable(miner: ActorId, error: Error): Diagnosis {
	return {
		reason: `its full node cannot read ${minerAddress(miner)}: ${error.message}`,
		advice: "Check the miner's address, and run `poster-node doctor` on it.",
	};
}

function holdsSectors({ core }: RoleCheckParts, miner: ActorId): boolean {
	return (core.holdingsOf(core.self, miner)?.intersect(Bitfield.all).size ?? 0) > 0;
}

function noSectors(miner: ActorId): Diagnosis {
	return {
		reason: `it has found no sector of ${minerAddress(miner)} so far`,
		advice: `If its storage paths lack the miner's directories, add them and run \`poster-node reload\` on it. If they are listed and mounted, \`poster-node sectors repair --miner ${minerAddress(miner)}\` on it rebuilds lost or damaged cache files.`,
	};
}

function proverFault({ core }: RoleCheckParts, miner: ActorId, proofType: PoStProofType | null): Diagnosis | undefined {
	if (proofType !== null && !core.config.proofTypes.includes(proofType)) {
		const size = sectorSizeOf(proofType);
		return {
			reason: `it cannot prove ${size} sectors`,
			advice: `Run \`poster-node params fetch --size ${size}\` on it, allow that size in any proof_types of its slots, and restart it.`,
		};
	}
	const slots = core.slots().filter(({ proofTypes }) => proofType === null || proofTypes.includes(proofType));
	if (slots.some(({ miners }) => miners?.includes(miner) ?? true)) return undefined;
	if (slots.length === 0) return { reason: 'it has no slot in service', advice: 'Run `poster-node status` on it.' };
	return {
		reason: `none of its slots accepts ${minerAddress(miner)}`,
		advice: "Add the miner to a slot's `miners` in its config.toml, and restart it.",
	};
}

async function submitterFault(
	{ core, wallet, roster }: RoleCheckParts,
	miner: ActorId,
	waitFor: (isTrue: () => boolean) => Promise<boolean>,
): Promise<Diagnosis | undefined> {
	const entry = roster().miners.find((each) => each.miner === miner);
	if (wallet === undefined || entry === undefined || !hasSender(entry)) return undefined;
	if (!wallet.offers(miner)) {
		return {
			reason: `its submitter.miners does not list ${minerAddress(miner)}`,
			advice: `Add { miner = "${minerAddress(miner)}", wallet = "node" } to that list, and run \`poster-node reload\` on it.`,
		};
	}
	const error = await wallet.checkKey(miner).catch(expected);
	if (error)
		return { reason: error.message, advice: error.advice ?? 'Run `poster-node doctor` on it.', ...stepOf(error) };
	if (await waitFor(() => core.chainView(miner)?.sender.address === entry.sender)) {
		return core.chainView(miner)?.sender.fault ?? undefined;
	}
	return { reason: `it has not read ${minerAddress(miner)} from the chain`, advice: 'Run `poster-node doctor` on it.' };
}

/** A submitter verifies every proof before it signs. */
async function verifierFault({ workers }: RoleCheckParts, type: PoStProofType | null): Promise<Diagnosis | undefined> {
	if (type === null || (await workers.verifier.keys()).some(({ proofType }) => proofType === type)) return undefined;
	const size = sectorSizeOf(type);
	return {
		reason: `it has no verifying key for ${size} sectors`,
		advice: `Run \`poster-node params fetch --size ${size}\` on it, and restart it.`,
	};
}
