/** A file system whose disks are in another machine. */
export interface NetworkMount {
	/** The server's IP address. Null if the mount does not name a single server. */
	readonly server: string | null;
}

/** What can keep miner software from a sector that the mesh reads. */
export type Trait = 'link' | 'no-t_aux';

/** What the operating system knows about this machine and its network. */
export interface Machine {
	/** Its host name and its IP addresses, without those of the loopback interface. */
	addresses(): readonly string[];
	/** The IP addresses of a host name. Empty if it cannot be resolved. */
	lookup(name: string): Promise<readonly string[]>;
	/** The storage paths whose sectors are on a network mount. It may wait for as long as a mount hangs. */
	networkMounts(paths: readonly string[]): Promise<ReadonlyMap<string, NetworkMount>>;
	/** The files with this trait, of the sectors that have no copy without it. A path that hangs is left out. */
	filesWith(trait: Trait, paths: readonly string[], signal: AbortSignal): Promise<readonly string[]>;
}
