/**
 * The Noise handshake without a mesh key. A member lacks that key if it is new, or has missed a rotation. It proves its
 * identity with this handshake, and can then use only the join protocol.
 */
import type { Connection, ConnectionEncrypter } from '@libp2p/interface';
import { type NoiseComponents, noise } from '@libp2p/noise';
import { PosterError } from '../../../domain/errors.ts';
import { type NodeId, nodeId } from '../../../domain/ids.ts';

export const KEYLESS_PROTOCOL = '/poster/noise/keyless';
/** How libp2p's message begins when the two sides have no handshake in common. */
export const NO_COMMON_HANDSHAKE = 'Protocol selection failed';

export function isKeyless(connection: Connection): boolean {
	return connection.encryption === KEYLESS_PROTOCOL;
}

/** The side that lacks the key. */
export function keylessEncrypter(components: NoiseComponents): ConnectionEncrypter {
	const encrypter = noise({ prologueBytes: Buffer.from(KEYLESS_PROTOCOL) })(components);
	return Object.assign(encrypter, { protocol: KEYLESS_PROTOCOL });
}

/** The side that has the key. For a stranger the handshake itself fails, so the limits on failed handshakes apply. */
export function keylessListener(components: NoiseComponents, isMember: (id: NodeId) => boolean): ConnectionEncrypter {
	const encrypter = keylessEncrypter(components);
	return {
		protocol: KEYLESS_PROTOCOL,
		async secureInbound(connection, options) {
			const secured = await encrypter.secureInbound(connection, options);
			if (isMember(nodeId(secured.remotePeer.toString()))) return secured;
			throw new PosterError('mesh-refused', 'the peer is not a member');
		},
		// libp2p offers all encrypters when it dials. Two members without a common mesh key must not settle on this one.
		secureOutbound: () => Promise.reject(new Error(NO_COMMON_HANDSHAKE)),
	};
}
