/**
 * Dials the addresses of one peer in parallel, with staggered starts (Happy Eyeballs, RFC 8305). libp2p's dial queue
 * tries them in turn, so each dead address would cost a whole timeout.
 */
import { setMaxListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection, DialOptions, Libp2p } from '@libp2p/interface';
import type { Multiaddr } from '@multiformats/multiaddr';
import { limits } from '../../../domain/limits.ts';
import { socketClock } from '../patient-clock.ts';
import { isKeyRefusal } from './handshake-keys.ts';

/** The wait before the next address is dialled. Sixteen addresses start within the time of a probe. */
const LEAD_MS = 50;
/** An extra wait if the address has accepted the TCP connection. It avoids needless handshakes at the others. */
const HANDSHAKE_LEAD_MS = 500;

interface Transports {
	dial(address: Multiaddr, options: DialOptions): Promise<Connection>;
}

/** Returns the first connection. Rejects with an `AggregateError` that has the errors in the order of the addresses. */
export async function dialFirst(node: Libp2p, addresses: readonly Multiaddr[], stop: AbortSignal): Promise<Connection> {
	const won = new AbortController();
	const over = AbortSignal.any([stop, won.signal]);
	setMaxListeners(addresses.length, over);
	const attempts: Promise<Connection>[] = [];
	for (const address of addresses) {
		if (over.aborted) break;
		let isAccepted = false;
		const attempt = dialOne(node, address, over, () => {
			isAccepted = true;
		});
		attempts.push(attempt);
		const settled = attempt.then(
			() => won.abort(),
			() => undefined,
		);
		await Promise.race([settled, sleep(LEAD_MS)]);
		if (isAccepted) await Promise.race([settled, sleep(HANDSHAKE_LEAD_MS, undefined, { ref: false })]);
	}
	return await Promise.any(attempts);
}

async function dialOne(node: Libp2p, address: Multiaddr, over: AbortSignal, accepted: () => void): Promise<Connection> {
	const { transportManager } = (node as unknown as { components: { transportManager: Transports } }).components;
	// The socket keeps this signal, so it must never abort after a success.
	const attempt = new AbortController();
	const abort = (): void => attempt.abort();
	let cancel = socketClock.after(limits.dialAddressMs, abort);
	over.addEventListener('abort', abort);
	const onProgress = ({ type }: { readonly type: string }): void => {
		// This event means that TCP is connected. The handshake that follows gets its own timeout.
		if (type !== 'upgrader:encrypt-outbound-connection') return;
		cancel();
		cancel = socketClock.after(limits.slowPeerMs, abort);
		accepted();
	};
	// Only the dial queue resolves `/dnsaddr`.
	const via: Transports = String(address).startsWith('/dnsaddr/') ? node : transportManager;
	try {
		return await via.dial(address, { signal: attempt.signal, onProgress });
	} catch (cause) {
		throw attempt.signal.aborted ? new Error('no answer in time', { cause }) : cause;
	} finally {
		cancel();
		over.removeEventListener('abort', abort);
	}
}

/**
 * Says why the dial of one address has failed. A member that is down may have announced a loopback address, at which we
 * meet ourselves. libp2p then complains about the identity key, although no key is wrong.
 */
export function failureText(error: unknown): string {
	if (!(error instanceof Error)) return String(error);
	if (isKeyRefusal(error)) return 'the node there has another mesh key';
	return error.name === 'EncryptionFailedError' ? 'another node or program answered' : error.message;
}
