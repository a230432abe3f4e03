/**
 * Persists the addresses of connected members, so that a restarted node finds the mesh even if all its bootstrap peers
 * are down.
 */
import type { Connection, Libp2p } from '@libp2p/interface';
import { peerIdFromString } from '@libp2p/peer-id';
import type { Multiaddr } from '@multiformats/multiaddr';
import { isPosterError } from '../../../domain/errors.ts';
import { type NodeId, nodeId } from '../../../domain/ids.ts';
import { LastingError } from '../../../ports/lasting-error.ts';
import type { Log } from '../../../ports/log.ts';
import { isHostOnly, parseAddress, peerOf, signedFirst, withoutPeer } from './addresses.ts';
import type { Membership } from './membership.ts';

/** Addresses per member saved for the next start. */
export const REMEMBERED_ADDRESSES = 4;

/** Stores multiaddrs that end in `/p2p/ID`. */
export interface AddressFile {
	read(): Promise<readonly string[]>;
	write(addresses: readonly string[]): Promise<void>;
}

export interface AddressBookComponents {
	readonly node: Libp2p;
	readonly membership: Membership;
	readonly file: AddressFile | undefined;
	readonly log: Log;
}

export class AddressBook {
	readonly #components: AddressBookComponents;
	readonly #saveError: LastingError;
	/** Non-members are removed before each write, so the roster bounds the size. */
	readonly #known = new Map<NodeId, readonly Multiaddr[]>();
	#written = '';
	#busy = false;
	#isStale = true;

	constructor(components: AddressBookComponents) {
		this.#components = components;
		this.#saveError = new LastingError(components.log, 'cannot save peer addresses');
		components.node.addEventListener('peer:identify', () => this.changed());
	}

	/** Skips unreadable entries, since the node still has its bootstrap addresses. */
	async load(): Promise<void> {
		const { log } = this.#components;
		for (const text of await this.#read()) {
			try {
				const address = parseAddress(text);
				const id = peerOf(address);
				if (id !== undefined) this.#known.set(id, bounded([...this.of(id), withoutPeer(address)]));
			} catch (error) {
				if (!isPosterError(error)) throw error;
				log.warn({ text, error }, 'ignoring an invalid saved peer address');
			}
		}
		this.#written = this.#lines().join('\n');
	}

	async #read(): Promise<readonly string[]> {
		try {
			return (await this.#components.file?.read()) ?? [];
		} catch (error) {
			if (!isPosterError(error)) throw error;
			this.#components.log.warn({ error }, 'cannot read the saved peer addresses');
			return [];
		}
	}

	of(id: NodeId): readonly Multiaddr[] {
		return this.#known.get(id) ?? [];
	}

	/** The members or their addresses may have changed. */
	changed(): void {
		this.#isStale = true;
	}

	/** Saves the addresses of the connected members if they changed. */
	async update(): Promise<void> {
		const { membership, file } = this.#components;
		// Before the roster is loaded, an update would erase every address.
		if (file === undefined || this.#busy || !this.#isStale || membership.size === 0) return;
		this.#isStale = false;
		this.#busy = true;
		try {
			await this.#collect();
			const lines = this.#lines();
			const text = lines.join('\n');
			if (text === this.#written) return;
			await file.write(lines);
			this.#written = text;
			this.#saveError.succeeded();
		} catch (error) {
			if (!isPosterError(error)) throw error;
			this.changed();
			this.#saveError.failed(error, {});
		} finally {
			this.#busy = false;
		}
	}

	async #collect(): Promise<void> {
		const { node, membership } = this.#components;
		for (const peer of node.getPeers()) {
			const addresses = await this.#addressesOf(nodeId(peer.toString()));
			if (addresses.length > 0) this.#known.set(nodeId(peer.toString()), addresses);
		}
		for (const id of this.#known.keys()) if (!membership.has(id)) this.#known.delete(id);
	}

	/** Successfully dialled addresses come first, then certified ones. */
	async #addressesOf(id: NodeId): Promise<readonly Multiaddr[]> {
		const { node } = this.#components;
		const peer = peerIdFromString(id);
		const dialled = node.getConnections(peer).filter(isDialled);
		const stored = (await node.peerStore.has(peer)) ? (await node.peerStore.get(peer)).addresses : [];
		return bounded([
			...dialled.map(({ remoteAddr }) => remoteAddr),
			...signedFirst(stored).toSorted((a, b) => Number(isHostOnly(String(a))) - Number(isHostOnly(String(b)))),
		]);
	}

	#lines(): readonly string[] {
		const ids = [...this.#known.keys()].sort();
		return ids.flatMap((id) => this.of(id).map((address) => `${address.toString()}/p2p/${id}`));
	}
}

const isDialled = ({ direction, status }: Connection): boolean => direction === 'outbound' && status === 'open';

function bounded(addresses: readonly Multiaddr[]): readonly Multiaddr[] {
	const unique = new Map(addresses.map(withoutPeer).map((address) => [address.toString(), address]));
	return [...unique.values()].slice(0, REMEMBERED_ADDRESSES);
}
