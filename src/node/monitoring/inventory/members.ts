/** Combines the roster, the heartbeats and the profiles into one description of each member. */
import { isPresent, isReachable } from '../../../core/membership/index.ts';
import type { State } from '../../../core/poster.ts';
import { inspect } from '../../../core/runtime/index.ts';
import { isPosterError } from '../../../domain/errors.ts';
import type { ActorId, NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { circuitName } from '../../../domain/parameters.ts';
import { isWindowProofType } from '../../../domain/proof.ts';
import type { NodeRecord } from '../../../domain/record.ts';
import { isAssigned, ROLES, type Role, type RosterPeer } from '../../../domain/roster.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Queries } from '../../base/messaging/queries.ts';
import type { SharedValues } from '../../base/messaging/shared-values.ts';
import { PROFILE, type Profile } from './profile.ts';
import type { NodeRow, NodesReport } from './report.ts';
import { WALL_CLOCK } from './wall-clock.ts';

export interface Member extends RosterPeer, Pick<NodeRow, 'self' | 'state' | 'silentMs'> {
	readonly profile: Profile | null;
	readonly record: Pick<NodeRecord, 'slots' | 'leases' | 'estimates'> | null;
}

export class Members {
	readonly #state: State;
	readonly #clock: Clock;
	readonly #values: Pick<SharedValues, 'list'>;
	readonly #queries: Queries;
	/** When each peer last had a connection. */
	readonly #connectedAt = new WeakMap<object, number>();

	constructor(state: State, clock: Clock, values: Pick<SharedValues, 'list'>, queries: Queries) {
		this.#state = state;
		this.#clock = clock;
		this.#values = values;
		this.#queries = queries;
		queries.handle(WALL_CLOCK, () => clock.wallMs());
	}

	/** Call this every `limits.operationsPollMs`. */
	noteConnections(): void {
		for (const peer of this.#state.peers.values()) if (peer.connected) this.#connectedAt.set(peer, this.#clock.now());
	}

	list(): readonly Member[] {
		const core = this.#state;
		const now = this.#clock.now();
		const profiles = new Map(this.#values.list(PROFILE).map(({ author, value }) => [author, value]));
		const describe = (entry: RosterPeer): Member => {
			const self = entry.id === core.config.self;
			const peer = core.peers.get(entry.id);
			const profile = profiles.get(entry.id) ?? null;
			const record = (self ? core.heartbeat.own : peer?.record)?.envelope.body ?? null;
			const state = this.#isUp(entry.id) ? (profile?.draining ? 'draining' : 'up') : 'down';
			const silentMs = record && now - (self ? now : (peer?.recordAt ?? now));
			return { ...entry, self, state, silentMs, profile, record };
		};
		return inspect(core, now, () => core.roster.roster.peers.map(describe));
	}

	report(): NodesReport {
		const nodes = this.list().map(nodeRow);
		return { nodes: nodes.sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true })) };
	}

	async reportWithClocks(): Promise<NodesReport> {
		const measure = async (row: NodeRow): Promise<NodeRow> =>
			row.state === 'down' ? row : { ...row, clockOffsetMs: row.self ? 0 : await this.#clockOffsetMs(row.id) };
		return { nodes: await Promise.all(this.report().nodes.map(measure)) };
	}

	/** A stopped member stays present for several heartbeats. Count only those that arrive after its connection ended. */
	#isUp(id: NodeId): boolean {
		const peer = this.#state.peers.get(id);
		// A frozen process keeps its connections.
		if (peer?.record && this.#clock.now() - peer.recordAt > limits.rankMs) return false;
		if (isReachable(this.#state, id)) return true;
		if (peer === undefined || !isPresent(this.#state, id)) return false;
		return peer.recordAt > (this.#connectedAt.get(peer) ?? -Infinity) + 2 * limits.operationsPollMs;
	}

	/** Assumes that the request and the response take equally long, as NTP does. */
	async #clockOffsetMs(id: NodeId): Promise<number | null> {
		const sent = this.#clock.wallMs();
		try {
			const theirs = await this.#queries.ask(id, WALL_CLOCK, null, { timeoutMs: limits.reportAnswerMs });
			return Math.round(theirs - (sent + this.#clock.wallMs()) / 2);
		} catch (error) {
			if (!isPosterError(error)) throw error;
			return null;
		}
	}
}

/** True if the role is effective for the miner. A member without a profile is assumed to match the roster. */
export function serves(member: Member, role: Role, miner: ActorId): boolean {
	if (!isAssigned(member, miner)) return false;
	if (role === 'submitter' && member.profile?.submits.includes(miner) === false) return false;
	return effectiveRoles(member).includes(role);
}

export function effectiveRoles({ roles, profile }: Member): readonly Role[] {
	return roles.filter((role) => profile?.roles.includes(role) ?? true);
}

function nodeRow(member: Member): NodeRow {
	const { id, name, site, self, state, silentMs, profile, record } = member;
	const live = state === 'down' ? null : record;
	return {
		id,
		name,
		site,
		self,
		state,
		roles: effectiveRoles(member),
		grantedRoles: member.roles,
		configuredRoles: profile && ROLES.filter((role) => profile.roles.includes(role)),
		version: profile?.version ?? null,
		cpu: profile?.cpu ?? null,
		memoryBytes: profile?.memoryBytes ?? null,
		gpus: profile?.gpus ?? null,
		startedWallMs: profile?.startedWallMs ?? null,
		slots: member.roles.includes('prover') ? Math.min(live?.slots ?? 0, member.slots) : 0,
		slotsInUse: live?.leases.filter(({ phase }) => phase === 'prove').length ?? 0,
		proofTimes: (record?.estimates ?? [])
			.filter(({ proofType }) => isWindowProofType(proofType))
			.map(({ proofType, ...times }) => ({ proof: circuitName(proofType), ...times })),
		silentMs,
		clockOffsetMs: null,
	};
}
