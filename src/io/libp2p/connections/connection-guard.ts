/**
 * Wraps libp2p's upgrader, which runs the handshakes on each new TCP connection. libp2p only logs a failed handshake.
 * We also report it to the metrics, the handshake limiter, clone detection and the record of refused keys.
 */

import type { MultiaddrConnection, Upgrader } from '@libp2p/interface';
import { limits } from '../../../domain/limits.ts';
import type { Metrics } from '../../../ports/metrics.ts';
import type { HandshakeLimiter } from '../limits/handshake-limiter.ts';
import { patientTimeout } from '../patient-clock.ts';
import { peerOf } from './addresses.ts';
import type { CloneWatch } from './clone-watch.ts';
import { type HandshakeKeys, isKeyRefusal } from './handshake-keys.ts';
import { coalesceWrites } from './socket.ts';

/** Maps libp2p's error names to metric labels. */
const REASONS: Readonly<Record<string, string | undefined>> = {
	EncryptionFailedError: 'handshake',
	MuxerUnavailableError: 'handshake',
	ConnectionDeniedError: 'overload',
	InvalidPeerIdError: 'own-identity',
	// The connection gater counts its own refusals.
	ConnectionInterceptedError: undefined,
};

/** Replaces libp2p's timeout of an inbound handshake with one that allows for overload (patient-clock.ts). */
export function timeUpgrades(upgrader: Upgrader): void {
	upgrader.createInboundAbortSignal = (stop) => {
		const late = patientTimeout(limits.handshakeMs);
		return Object.assign(AbortSignal.any([late, stop]), { clear: late[Symbol.dispose] });
	};
}

/** The parts that learn of a failed handshake. */
interface Observers {
	readonly metrics: Metrics;
	readonly clones: CloneWatch;
	readonly hosts: HandshakeLimiter;
	readonly keys: HandshakeKeys;
}

export function watchUpgrades(upgrader: Upgrader, { metrics, clones, hosts, keys }: Observers): void {
	const failed = (error: unknown, direction: 'inbound' | 'outbound'): void => {
		const name = error instanceof Error ? error.name : '';
		const reason = name in REASONS ? REASONS[name] : 'protocol';
		if (reason !== undefined) metrics.count('poster_mesh_refused_total', { reason });
		if (reason === 'own-identity') clones.met(direction);
	};
	const upgradeInbound = upgrader.upgradeInbound.bind(upgrader);
	const upgradeOutbound = upgrader.upgradeOutbound.bind(upgrader);
	upgrader.upgradeInbound = wrapUpgrade(upgradeInbound, (error, { remoteAddr }) => {
		hosts.refused(remoteAddr);
		failed(error, 'inbound');
	});
	upgrader.upgradeOutbound = wrapUpgrade(upgradeOutbound, (error, { remoteAddr }) => {
		const peer = peerOf(remoteAddr);
		if (peer !== undefined && isKeyRefusal(error)) keys.refused(peer);
		failed(error, 'outbound');
	});
}

/** Calls `failed` if the upgrade rejects. Every new socket passes through here, so this also batches its writes. */
function wrapUpgrade<Rest extends unknown[], Result>(
	run: (connection: MultiaddrConnection, ...rest: Rest) => Promise<Result>,
	failed: (error: unknown, connection: MultiaddrConnection) => void,
): (connection: MultiaddrConnection, ...rest: Rest) => Promise<Result> {
	return async (connection, ...rest) => {
		coalesceWrites(connection);
		try {
			return await run(connection, ...rest);
		} catch (error) {
			failed(error, connection);
			throw error;
		}
	};
}
