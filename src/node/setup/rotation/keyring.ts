/**
 * The mesh keys that a node holds. The signed roster decides which of them open a connection.
 *
 * The current key is the newest that the roster names. The roster also names older keys, each until its grace period
 * ends, so that a member that was offline can still connect. The key in use is the one in the file `mesh.key`. During a
 * rotation it stays behind the current key until `putInUse`.
 */
import { randomBytes } from 'node:crypto';
import { MESH_KEY_BYTES, type MeshKey, meshKeyId, meshKeyOf } from '../../../codec/mesh/mesh-key.ts';
import { PosterError } from '../../../domain/errors.ts';
import type { Hex32 } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Roster, RosterMeshKey } from '../../../domain/roster.ts';
import { Semaphore } from '../../../ports/semaphore.ts';
import type { Home } from '../../base/home/home.ts';
import { isCurrentKey, readKeyring, saveKeyring, saveMeshKey } from '../../base/home/mesh-key.ts';

/** Mesh keys that a home keeps. The oldest unused one is dropped. They fit in `limits.keyFileBytes`. */
export const KEYRING_KEYS = 24;

export interface KeyringPorts {
	readonly home: Home;
	readonly roster: () => Pick<Roster, 'meshKey'>;
	readonly clock: { wallMs(): number };
}

/** Every change is on disk before it takes effect. */
export class Keyring {
	readonly #ports: KeyringPorts;
	readonly #writing = new Semaphore(1);
	/** By id, in the order of arrival. */
	#held: ReadonlyMap<Hex32, MeshKey>;
	/** The content of `mesh.key`. It is accepted whatever the roster says, so a rotation that stalls splits nothing. */
	#inUse: MeshKey;

	static async open(ports: KeyringPorts): Promise<Keyring> {
		return new Keyring(ports, await readKeyring(ports.home));
	}

	constructor(ports: KeyringPorts, held: readonly MeshKey[]) {
		this.#ports = ports;
		this.#held = byId(held);
		this.#inUse = meshKeyOf(ports.home);
	}

	/** The roster's current key, if this node has it. */
	current(): MeshKey | undefined {
		return [...this.#held.values()].find((key) => isCurrentKey(key, this.#ports.roster()));
	}

	/** The keys that this node may give to a member. A key that no signed roster names is not among them. */
	named(): readonly MeshKey[] {
		return this.#namedIds().flatMap((id) => this.#held.get(id) ?? []);
	}

	/** The keys that open a connection, with the preferred one first. */
	accepted(): readonly MeshKey[] {
		return [...byId([this.current() ?? [], this.named(), this.#inUse].flat()).values()];
	}

	/** The keys that the roster names and that this node lacks. */
	missing(): readonly Hex32[] {
		return this.#namedIds().filter((id) => !this.#held.has(id));
	}

	/** Keeps those of a member's keys that are missing here. Rejects `file-io`. */
	async receive(keys: readonly MeshKey[], signal: AbortSignal): Promise<void> {
		const wanted = keys.filter((key) => this.missing().includes(meshKeyId(key)));
		if (wanted.length > 0) await this.#add(wanted, signal);
	}

	/**
	 * Stores a new key and returns the roster field that puts it in force. The key is unused until the operator signs that
	 * roster. Rejects `mesh-key-limit` or `file-io`.
	 */
	async create(graceMs: number, signal: AbortSignal): Promise<RosterMeshKey> {
		const { meshKey: before } = this.#ports.roster();
		const now = this.#ports.clock.wallMs();
		const graceEndsMs = now + graceMs;
		// A rotation can shorten an earlier grace period. It extends only that of a key which is still in use.
		const ends = new Map<Hex32, number>();
		for (const { id, endsMs } of before?.older ?? []) if (now < endsMs) ends.set(id, Math.min(endsMs, graceEndsMs));
		for (const key of [this.#inUse, this.current() ?? []].flat()) ends.set(meshKeyId(key), graceEndsMs);
		if (before !== undefined) ends.set(before.id, graceEndsMs);
		const older = graceMs === 0 ? [] : [...ends].map(([id, endsMs]) => ({ id, endsMs }));
		if (older.length > limits.rosterOlderMeshKeys) {
			throw new PosterError('mesh-key-limit', `${older.length - 1} earlier mesh keys are still in their grace period`, {
				advice: 'Nothing was changed. Wait until one of these periods ends, or end them all with --grace 0.',
			});
		}
		const generation = Math.max(before?.generation ?? 0, this.#inUse.keyGeneration ?? 0) + 1;
		const key = { meshKey: randomBytes(MESH_KEY_BYTES), keyGeneration: generation };
		await this.#add([key], signal);
		return { generation, id: meshKeyId(key), graceEndsMs, older };
	}

	/** Writes the current key to `mesh.key`. From then on, only the roster keeps the previous key valid. */
	async putInUse(): Promise<boolean> {
		const key = this.current();
		if (key === undefined || meshKeyId(key) === meshKeyId(this.#inUse)) return false;
		// A roster that is behind `mesh.key` must not bring an old key back.
		if ((key.keyGeneration ?? 0) < (this.#inUse.keyGeneration ?? 0)) return false;
		await saveMeshKey(this.#ports.home, key);
		this.#inUse = key;
		return true;
	}

	#namedIds(): readonly Hex32[] {
		const { meshKey } = this.#ports.roster();
		if (meshKey === undefined) return [];
		const now = this.#ports.clock.wallMs();
		return [meshKey.id, ...meshKey.older.filter(({ endsMs }) => now < endsMs).map(({ id }) => id)];
	}

	/** Unused keys stay for as long as there is room, because a concurrent roster that names one may still win. */
	async #add(keys: readonly MeshKey[], signal: AbortSignal): Promise<void> {
		const release = await this.#writing.acquire(signal);
		try {
			const held = byId([...this.#held.values(), ...keys]);
			const needed = byId([...this.accepted(), ...keys]);
			for (const id of held.keys()) if (held.size > KEYRING_KEYS && !needed.has(id)) held.delete(id);
			await saveKeyring(this.#ports.home, [...held.values()]);
			this.#held = held;
		} finally {
			release();
		}
	}
}

function byId(keys: readonly MeshKey[]): Map<Hex32, MeshKey> {
	return new Map(keys.map((key) => [meshKeyId(key), key]));
}
