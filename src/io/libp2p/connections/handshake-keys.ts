/**
 * The mesh keys with which this node makes handshakes. A key is the Noise prologue, which both sides must know before the
 * first message. So each key has its own protocol name, and multistream-select finds one that both sides have.
 */
import type { ConnectionEncrypter } from '@libp2p/interface';
import { type NoiseComponents, noise } from '@libp2p/noise';
import { MESH_KEY_BYTES, type MeshKey, meshKeyId } from '../../../codec/mesh/mesh-key.ts';
import { setBounded } from '../../../domain/collections/bounded-map.ts';
import { PosterError } from '../../../domain/errors.ts';
import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import { KEYLESS_PROTOCOL, keylessListener, NO_COMMON_HANDSHAKE } from './keyless.ts';

/** How long a dial that found no common mesh key counts. It spans two redials. */
const KEY_REFUSAL_MS = 60_000;
/** Enough of a key's id to tell two concurrent rotations apart. */
const ID_CHARS = 16;

/** The first key of a mesh uses the standard name. */
function protocolOf(key: MeshKey): string {
	if (key.keyGeneration === undefined) return '/noise';
	return `/poster/noise/${key.keyGeneration}/${meshKeyId(key).slice(0, ID_CHARS)}`;
}

/** Throws `mesh-bad-key`. */
export function encrypterOf(key: MeshKey): (components: NoiseComponents) => ConnectionEncrypter {
	const { byteLength: bytes } = key.meshKey;
	if (bytes !== MESH_KEY_BYTES) {
		throw new PosterError('mesh-bad-key', `the mesh key must be ${MESH_KEY_BYTES} bytes long`, { meta: { bytes } });
	}
	return (components) =>
		Object.assign(noise({ prologueBytes: key.meshKey })(components), { protocol: protocolOf(key) });
}

/** True if a dial failed because the remote has none of the offered keys. libp2p keeps only the message of the cause. */
export function isKeyRefusal(error: unknown): boolean {
	return (
		error instanceof Error && error.name === 'EncryptionFailedError' && error.message.startsWith(NO_COMMON_HANDSHAKE)
	);
}

export class HandshakeKeys {
	readonly #clock: Pick<Clock, 'now'>;
	/** When each member last refused this node's keys. */
	readonly #refusedAt = new Map<NodeId, number>();
	#components: NoiseComponents | undefined;

	constructor(clock: Pick<Clock, 'now'>) {
		this.#clock = clock;
	}

	attach(components: NoiseComponents): void {
		this.#components = components;
	}

	/** Lets members connect without a key. */
	acceptKeyless(isMember: (id: NodeId) => boolean): void {
		const components = this.#components;
		components?.upgrader.getConnectionEncrypters().set(KEYLESS_PROTOCOL, keylessListener(components, isMember));
	}

	/**
	 * Replaces the keys for new connections, with the preferred key first. Open connections go on. The upgrader reads its
	 * map for every handshake.
	 */
	use(keys: readonly MeshKey[]): void {
		const components = this.#components;
		if (components === undefined) return;
		const encrypters = components.upgrader.getConnectionEncrypters();
		// A refusal of the earlier keys says nothing about a new one.
		if (keys.some((key) => !encrypters.has(protocolOf(key)))) this.#refusedAt.clear();
		const next = keys.map((key) => encrypters.get(protocolOf(key)) ?? encrypterOf(key)(components));
		// A dial takes the first handshake that both sides have, so the keyless one comes last.
		const keyless = encrypters.get(KEYLESS_PROTOCOL);
		if (keyless !== undefined) next.push(keyless);
		encrypters.clear();
		for (const encrypter of next) encrypters.set(encrypter.protocol, encrypter);
	}

	refused(peer: NodeId): void {
		setBounded(this.#refusedAt, peer, this.#clock.now(), limits.rosterPeers);
	}

	connected(peer: NodeId): void {
		this.#refusedAt.delete(peer);
	}

	/** True if a recent dial found no common key at this member's address. The remote was not authenticated. */
	isRefusedBy(peer: NodeId): boolean {
		return this.#clock.now() - (this.#refusedAt.get(peer) ?? Number.NEGATIVE_INFINITY) < KEY_REFUSAL_MS;
	}
}
