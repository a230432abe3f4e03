/** The response of `GET /nodes`. */
import type { ProofEstimate } from '../../../../codec/mesh/record.ts';
import type { MemberView } from '../../../../core/reader.ts';
import type { Role } from '../../../../domain/roster.ts';
import type { Profile } from './profile.ts';

/** The nullable fields are null for a member that has never been heard from. */
export interface NodeRow extends Pick<MemberView, 'id' | 'name' | 'site' | 'self'> {
	readonly state: 'up' | 'draining' | 'down';
	/** Set if it is `down` because it has never run. */
	readonly joining?: true;
	/** Set if it is `down` because `stop --drain` has stopped it. */
	readonly drained?: true;
	/** Effective roles: granted by the roster and, as far as known, configured. */
	readonly roles: readonly Role[];
	/** Set for a prover that proves only WinningPoSt. `roles` and `configuredRoles` then lack `prover`. */
	readonly winningOnly?: true;
	readonly grantedRoles: readonly Role[];
	readonly configuredRoles: readonly Role[] | null;
	/** The miners that it can sign for, and those that each of its adapters serves. Absent if unknown. */
	readonly submits?: readonly number[] | undefined;
	readonly adapters?: readonly { readonly miners: readonly number[] | null }[] | undefined;
	readonly version: string | null;
	readonly cpu: { readonly model: string; readonly cores: number } | null;
	readonly memoryBytes: number | null;
	/** One name for each GPU that has a proving slot. */
	readonly gpus: readonly string[] | null;
	readonly startedWallMs: number | null;
	/** Slots in service that the roster allows. */
	readonly slots: number;
	readonly slotsInUse: number;
	readonly proofTimes: readonly NodeProofTime[];
	/** The engine of each built-in slot and circuit. */
	readonly engines: readonly NodeEngine[] | null;
	/** The age of the last heartbeat. Null if none has arrived since this node started. */
	readonly silentMs: number | null;
	/** The member's clock minus this node's. Measured only by `GET /nodes?clocks`. */
	readonly clockOffsetMs: number | null;
}

export type NodeEngine = NonNullable<Profile['engines']>[number];

export interface NodeProofTime extends Omit<ProofEstimate, 'proofType'> {
	/** `window 32GiB` */
	readonly proof: string;
}

export interface NodesReport {
	/** By name. */
	readonly nodes: readonly NodeRow[];
}
