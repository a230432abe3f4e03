/**
 * Follows the roster's mesh key. Each node fetches the keys that its roster names from any member, so a rotation has no
 * coordinator and resumes after any crash.
 *
 * `roster rotate-key` has one node create the key, and signs a roster with the key's id. Every other node then gets the
 * key over a connection that still uses the old one (`fetch`). It accepts both keys and announces that it has the new
 * one (`apply`), and finally writes the new one to `mesh.key` (`settle`).
 *
 * The grace period is the time for which members still accept the old key. A node that was down for all of it is refused
 * when it returns, and gets the new key in `catchUp`.
 */
import { existsSync } from 'node:fs';
import { z } from 'zod';
import { decodeCbor, encodeCbor } from '../../../codec/cbor.ts';
import { type MeshKey, meshKeyOf } from '../../../codec/mesh/mesh-key.ts';
import { expected } from '../../../domain/errors.ts';
import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { shuffled } from '../../../ports/random.ts';
import { serve, withBody } from '../../base/control/routes.ts';
import { restoredFile } from '../../base/home/restored.ts';
import { bytes, count, list } from '../../base/messaging/bounds.ts';
import { query } from '../../base/messaging/fields.ts';
import { renewedValue } from '../../base/messaging/shared-values.ts';
import type { Needs } from '../../base/node-base.ts';
import { isJoining } from '../../monitoring/observations/members/members.ts';
import { PROFILE } from '../../monitoring/observations/members/profile.ts';
import { KeylessResponse } from '../join/messages.ts';
import { Keyring } from './keyring.ts';
import { keyAlarms, type MeshKeyReport } from './report.ts';

/** During a rotation: how often a node checks the grace periods and asks for the current key, and for an older key. */
const KEY_POLL_MS = 1_000;
const OLDER_KEY_POLL_MS = 30_000;
/** The pause between two requests to members that refuse this node's keys. Each request costs a handshake. */
const CATCH_UP_MS = 10_000;
/** Members that a node asks for a mesh key at once, and the time that each has to answer. */
const KEY_SOURCES = 3;
const KEY_ANSWER_MS = 5_000;
/**
 * How long a member may lack the current mesh key before `mesh-key-missing`. At most half of the grace period that is
 * left.
 */
export const KEY_LATE_MS = 60_000;
/**
 * Lifetime of a member's statement that it has the mesh key. It is renewed halfway, so it outlasts the longest grace
 * period.
 */
const HELD_KEY_EPOCHS = 200_000;

/** The keys that the answering node's own roster names. That roster also decides whether the caller is a member. */
export const MESH_KEYS = query(
	'mesh-keys',
	'members',
	z.null(),
	list(z.object({ meshKey: bytes, keyGeneration: count.min(1).optional() }), limits.rosterOlderMeshKeys + 1),
);

/** The id of the current key, which its author has stored. */
const HELD_KEY = renewedValue('mesh-key', HELD_KEY_EPOCHS, z.object({ id: z.string() }));

const NewKeyRequest = z.object({ graceMs: z.int().min(0).max(limits.keyGraceMostMs) });

export interface RotationParts
	extends Needs<
		| 'home'
		| 'clock'
		| 'random'
		| 'log'
		| 'roster'
		| 'core'
		| 'mesh'
		| 'queries'
		| 'values'
		| 'tasks'
		| 'alarms'
		| 'control'
	> {
	readonly keeper: { onChange(listener: () => void): void; offer(roster: Uint8Array): Promise<void> };
	readonly net: {
		readonly keys: {
			use(keys: readonly MeshKey[]): void;
			isRefusedBy(peer: NodeId): boolean;
			askWithoutKey(peer: NodeId, request: Uint8Array, signal: AbortSignal): Promise<Uint8Array>;
		};
	};
}

/** Call it before the network starts, so that the first handshake already has every key. */
export async function startRotation(node: RotationParts) {
	const { tasks, control, queries, keeper } = node;
	const keyring = await Keyring.open(node);
	const rotation = new Rotation(node, keyring);
	queries.handle(MESH_KEYS, () => keyring.named());
	// Separate tasks, so that a slow member or a full disk cannot delay the end of a grace period.
	const isUnderWay = (): boolean => rotation.isUnderWay();
	tasks.onChange('mesh-key/apply', KEY_POLL_MS, () => rotation.apply(), isUnderWay);
	tasks.onChange('mesh-key/fetch', KEY_POLL_MS, (signal) => rotation.fetch(signal), isUnderWay);
	tasks.onChange('mesh-key/settle', KEY_POLL_MS, () => rotation.settle(), isUnderWay);
	tasks.onChange('mesh-key/catch-up', KEY_POLL_MS, (signal) => rotation.catchUp(signal), isUnderWay);
	keeper.onChange(() => {
		void tasks.run('mesh-key/apply', () => rotation.apply());
		void tasks.run('mesh-key/fetch', (signal) => rotation.fetch(signal));
	});
	return serve(control, {
		'GET /mesh-key': () => rotation.report(),
		'POST /mesh-key': withBody(NewKeyRequest, ({ graceMs }) => keyring.create(graceMs, tasks.signal)),
	});
}

class Rotation {
	readonly #node: RotationParts;
	readonly #keyring: Keyring;
	readonly #startedWallMs: number;
	/** For each member that lacks the key, by name: when `mesh-key-missing` is raised for it. */
	#alarmTimes = new Map<string, number>();
	/** Whether the home comes from a backup, whose key may be outdated. */
	readonly #wasRestored: boolean;
	#hadPeer = false;
	#fetchOlderAt = 0;
	#catchUpAt = 0;

	constructor(node: RotationParts, keyring: Keyring) {
		this.#node = node;
		this.#keyring = keyring;
		this.#startedWallMs = node.clock.wallMs();
		this.#wasRestored = existsSync(restoredFile(node.home.paths));
	}

	report(): MeshKeyReport {
		const { roster, core, net } = this.#node;
		const holders = this.#holders();
		const members = core.members().map(({ id, name, self, isUp }) => ({
			name,
			self,
			up: isUp,
			hasKey: self ? this.#keyring.current() !== undefined : roster().meshKey === undefined || holders.has(id),
			refuses: net.keys.isRefusedBy(id),
		}));
		return { meshKey: roster().meshKey ?? null, members: members.sort((a, b) => a.name.localeCompare(b.name)) };
	}

	/** True while a member lacks the key or a grace period lasts. */
	isUnderWay(): boolean {
		return this.#alarmTimes.size > 0 || this.#keyring.missing().length > 0 || this.#keyring.accepted().length > 1;
	}

	/** Gives the transport its keys, announces the current one and updates the alarm. */
	apply(): void {
		const { net, values } = this.#node;
		net.keys.use(this.#keyring.accepted());
		const report = this.report();
		const { meshKey } = report;
		if (meshKey !== null && this.#keyring.current() !== undefined) values.publish(HELD_KEY, '', { id: meshKey.id });
		this.#updateAlarms(report);
	}

	/** Gives each member that lacks the key some time to fetch it. That time can shrink later, but never grows. */
	#updateAlarms(report: MeshKeyReport): void {
		const { mesh, alarms, clock } = this.#node;
		const { meshKey, members } = report;
		// The operator must hear of a member before even a short grace period ends.
		const graceLeftMs = (meshKey?.graceEndsMs ?? 0) - clock.wallMs();
		const alarmAt = clock.now() + (graceLeftMs > 0 ? Math.min(KEY_LATE_MS, graceLeftMs / 2) : KEY_LATE_MS);
		const joining = this.#joiningNames();
		const lacking = members.filter(({ hasKey, name }) => !hasKey && !joining.includes(name));
		this.#alarmTimes = new Map(
			lacking.map(({ name }) => [name, Math.min(alarmAt, this.#alarmTimes.get(name) ?? alarmAt)]),
		);
		const isLate = (name: string): boolean => (this.#alarmTimes.get(name) ?? alarmAt) <= clock.now();
		this.#hadPeer ||= mesh.peers().length > 0;
		const past = { isRestored: this.#wasRestored && !this.#hadPeer, hadPeer: this.#hadPeer };
		alarms.replace('mesh-key-missing', keyAlarms(report, clock.wallMs(), isLate, past));
	}

	/** Asks a few members for the missing keys. An older key serves only to meet a member that is behind, so it can wait. */
	async fetch(signal: AbortSignal): Promise<void> {
		const { mesh, queries, clock, random } = this.#node;
		const keyring = this.#keyring;
		const peers = mesh.peers();
		if (peers.length === 0 || keyring.missing().length === 0) return;
		if (keyring.current() !== undefined && clock.now() < this.#fetchOlderAt) return;
		this.#fetchOlderAt = clock.now() + OLDER_KEY_POLL_MS;
		const holders = this.#holders();
		// Ask in random order, but first the members that have announced the key.
		const sources = shuffled(random, peers).toSorted((a, b) => Number(holders.has(b)) - Number(holders.has(a)));
		const ask = async (peer: NodeId): Promise<void> => {
			const keys = await queries.ask(peer, MESH_KEYS, null, { signal, timeoutMs: KEY_ANSWER_MS }).catch(expected);
			if (keys instanceof Error) return;
			await keyring.receive(keys, signal);
			this.apply();
		};
		await Promise.all(sources.slice(0, KEY_SOURCES).map(ask));
	}

	/**
	 * A node that has missed a whole grace period cannot connect, so it asks for the roster and the key as a new member
	 * does. A refusal does not say which side is behind. Both ask, and an older roster or key is ignored.
	 */
	async catchUp(signal: AbortSignal): Promise<void> {
		const { roster, net, keeper, clock, random } = this.#node;
		if (clock.now() < this.#catchUpAt) return;
		const refusing = roster().peers.filter(({ id }) => net.keys.isRefusedBy(id));
		const [member] = shuffled(random, refusing);
		if (member === undefined) return;
		this.#catchUpAt = clock.now() + CATCH_UP_MS;
		const answer = await net.keys.askWithoutKey(member.id, encodeCbor({}), signal).catch(expected);
		if (answer instanceof Error) return;
		const response = KeylessResponse.parse(decodeCbor(answer, limits.inviteBytes, 'join response'));
		if ('code' in response) return;
		await keeper.offer(response.roster);
		await this.#keyring.receive([meshKeyOf(response)], signal);
		this.apply();
	}

	/**
	 * Gives up the previous key once another member has the new one, or when the grace period ends while this node runs.
	 * A node that was killed with the only copy thus still reaches the members, however late it returns.
	 */
	async settle(): Promise<void> {
		const { roster, core, clock, log } = this.#node;
		const { meshKey, peers } = roster();
		if (meshKey === undefined) return;
		const isShared = peers.length === 1 || [...this.#holders()].some((id) => id !== core.self);
		const sawGraceEnd = this.#startedWallMs <= meshKey.graceEndsMs && meshKey.graceEndsMs <= clock.wallMs();
		if (!isShared && !sawGraceEnd) return;
		if (!(await this.#keyring.putInUse())) return;
		log.info({ generation: meshKey.generation }, 'this node now uses the new mesh key');
		this.apply();
	}

	/** These members get the key when they first run. */
	#joiningNames(): readonly string[] {
		const { core, values } = this.#node;
		const profiles = new Map(values.list(PROFILE).map(({ author, value }) => [author, value]));
		return core.members().flatMap((member) => (isJoining(member, profiles.get(member.id)) ? member.name : []));
	}

	/** The members that have announced the roster's current key. */
	#holders(): ReadonlySet<NodeId> {
		const { values, roster } = this.#node;
		const id = roster().meshKey?.id;
		return new Set(values.list(HELD_KEY).flatMap(({ author, value }) => (value.id === id ? author : [])));
	}
}
