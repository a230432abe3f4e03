/** What can break in a mesh, and what follows from that physically. Nothing here reads the product's model of the path. */
import { adaptersOf, address, type Mesh, MINERS, pathOf, senderOf } from './meshes.ts';

export type Kind =
	/** The process is dead. */
	| 'member'
	/** The full node is down, has stalled, or has revoked the token. */
	| 'outage'
	| 'stall'
	| 'token'
	/** One miner's sender has no funds. */
	| 'sender'
	/** The submitter's wallet does not sign. */
	| 'wallet'
	/** The storage node's worker cannot start. */
	| 'reader'
	/** A path with one miner's sectors is unmounted. */
	| 'path'
	/** A firewall separates a prover from the storage node `peer`. */
	| 'link'
	/** The worker of the prover's only slot cannot start. */
	| 'slot'
	/** A prover's parameter file, or another member's verifying key, is deleted. */
	| 'params'
	| 'spool'
	| 'verifier'
	/** The caller refuses the adapter's token. */
	| 'adapter';

export interface Fault {
	readonly kind: Kind;
	readonly node?: string;
	readonly peer?: string;
	/** Absent if the fault does not tell the miners apart. */
	readonly miner?: number;
}

const FULL_NODE: readonly Kind[] = ['outage', 'stall', 'token'];
export const SLOT = 'gpu-0';

export function label({ kind, node, peer, miner }: Fault): string {
	return [kind, node, peer, miner && address(miner)].filter(Boolean).join(' ');
}

/** The faults of the first member of each role, or of the second. */
export function faultsOf(mesh: Mesh, side = 0): Fault[] {
	const [chain, submitter, store, prover] = [mesh.chains, mesh.submitters, mesh.stores, mesh.provers].map(
		(names) => names[side],
	);
	const on = (node, ...kinds: Kind[]) => (node === undefined ? [] : kinds.map((kind) => ({ kind, node })));
	// Curio connects to the adapter, so only the death of its node ends that.
	const adapters = mesh.caller === 'curio' ? [] : adaptersOf(mesh, store).slice(0, 1);
	return [
		...on(chain, 'member', ...FULL_NODE),
		...on(submitter, 'wallet', 'params', 'verifier'),
		...(submitter === undefined ? [] : [{ kind: 'sender', miner: MINERS[side] }]),
		...on(store, 'member', 'reader'),
		...MINERS.map((miner) => ({ kind: 'path', node: store, miner })),
		...adapters.map(({ miners }) => ({ kind: 'adapter', node: store, miner: miners?.[0] })),
		...on(mesh.caller && store, 'verifier'),
		...on(prover, 'member', 'slot', 'params', 'spool', 'verifier'),
		...[store, ...mesh.stores.filter((other) => other !== store)].map((peer) => ({ kind: 'link', node: prover, peer })),
	];
}

export function shareRole(a: Fault, b: Fault): boolean {
	const rolesOf = ({ node = 'sender', peer }) => [node, peer].flatMap((name) => name?.split('-')[0] ?? []);
	return rolesOf(a).some((role) => rolesOf(b).includes(role));
}

/** Every pair of components, up to the symmetry between a member and its spare. */
export function pairsOf(mesh: Mesh): (readonly [Fault, Fault])[] {
	const [first, second] = [faultsOf(mesh), mesh.hasSpares ? faultsOf(mesh, 1) : []];
	const isOneComponent = (a, b) => a.node === b.node && FULL_NODE.includes(a.kind) && FULL_NODE.includes(b.kind);
	// Between faults of different roles, it makes no difference which member of a role has one.
	return first.flatMap((a, index) => {
		const others = [...first.slice(index + 1), ...second.slice(index).filter((b) => shareRole(a, b))];
		return others.filter((b) => !isOneComponent(a, b)).map((b) => [a, b]);
	});
}

/** The codes that describe the fault, and what its notification must mention. */
export function namingOf({ kind, node, peer, miner }: Fault): { codes: string[]; words: string[] } {
	const [codes, ...words] = {
		member: [['member-down'], node],
		outage: [['chain-lost'], node],
		stall: [['chain-stalled'], node],
		token: [['chain-permission'], node],
		sender: [['sender-refused'], senderOf(miner)],
		wallet: [['submitter-fails'], node],
		reader: [['storage-unavailable'], node, 'worker'],
		path: [['storage-unavailable'], pathOf(node, miner)],
		link: [['storage-unreachable'], node, peer],
		slot: [['slot-out-of-service', 'rehearsal-failed'], node, SLOT],
		params: [['params-unusable'], node],
		spool: [['spool-unusable'], node],
		verifier: [['verifier-unavailable', 'rehearsal-failed'], node, 'verif'],
		adapter: [['adapter-disconnected'], node],
	}[kind];
	return { codes, words };
}

/** A mesh with some faults. */
export class Damage {
	readonly mesh: Mesh;
	readonly faults: readonly Fault[];

	constructor(mesh: Mesh, faults: readonly Fault[]) {
		this.mesh = mesh;
		this.faults = faults;
	}

	has(node: string, ...kinds: readonly Kind[]): boolean {
		return this.faults.some((fault) => fault.node === node && kinds.includes(fault.kind));
	}

	/** `other` is the miner or the peer. */
	hits(kind: Kind, node: string | undefined, other: string | number): boolean {
		return this.faults.some(
			(fault) => fault.kind === kind && fault.node === node && (fault.peer ?? fault.miner ?? other) === other,
		);
	}

	seesChain(node: string): boolean {
		return !this.has(node, 'member', ...FULL_NODE);
	}

	/** Heartbeats show no slot. A prover with another fault still offers its slot. */
	get lacksSlots(): boolean {
		return this.mesh.provers.every((node) => this.has(node, 'member', 'slot'));
	}

	/** The storage nodes on which the miner's requests can arrive. */
	entrances(miner: number): string[] {
		const { stores, caller } = this.mesh;
		return stores.filter((node) => caller && !this.has(node, 'member') && !this.hits('adapter', node, miner));
	}

	/** True if the mesh cannot find the fault, or cannot tell it from a consequence of another. */
	hides({ kind, node, peer }: Fault): boolean {
		if (kind === 'member') return false;
		if (this.has(node, 'member') || this.has(peer, 'member')) return true;
		if (kind === 'sender') return !this.mesh.submitters.some((one) => this.seesChain(one));
		if (kind === 'adapter') return this.lacksSlots;
		const before = {
			wallet: FULL_NODE,
			path: ['reader'],
			link: ['spool'],
			slot: ['params', 'verifier'],
			verifier: ['params'],
		};
		return this.has(node, ...(before[kind] ?? []));
	}

	/** True if every kind of component that the mesh has still works for the miner, and the working ones are connected. */
	isCovered(miner: number): boolean {
		const { chains, submitters, stores, provers, caller } = this.mesh;
		const isReadable = (store) => !this.has(store, 'member', 'reader') && !this.hits('path', store, miner);
		// Without the chain's list of sectors, no storage node is a tested copy of another.
		const reads = (node) =>
			stores[chains.length > 0 ? 'some' : 'every']((store) => isReadable(store) && !this.hits('link', node, store));
		// Curio's vanilla proofs are only on the node at which its request arrives.
		const missesCurio = (node) =>
			caller === 'curio' && this.entrances(miner).some((store) => this.hits('link', node, store));
		const proves = (node) =>
			!this.has(node, 'member', 'slot', 'params', 'spool', 'verifier') && reads(node) && !missesCurio(node);
		const submits = (node) =>
			this.seesChain(node) && !this.has(node, 'wallet', 'params', 'verifier') && !this.hits('sender', undefined, miner);
		// The caller picks the adapter, and may pick one that takes requests but cannot verify their proofs.
		const entrances = this.entrances(miner);
		const answers = entrances.length > 0 && !entrances.some((node) => this.has(node, 'verifier'));
		return (
			provers.some(proves) &&
			(chains.length === 0 || chains.some((node) => this.seesChain(node))) &&
			(submitters.length === 0 || submitters.some(submits)) &&
			(caller === undefined || answers)
		);
	}
}
