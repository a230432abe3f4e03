/** The interface between the `start` command and a node. */

import type { Home } from '../../home/home.ts';
import type { Config, LoadedConfig } from '../config.ts';
import type { Origin } from '../load/origins.ts';

/** Where a reload gets the config. */
export interface ConfigSource {
	readonly file: string;
	/** Of the config at the start. */
	readonly origins: readonly Origin[];
	/** Reads the files again, under the flags and the environment of the start. */
	readonly load: () => Promise<LoadedConfig>;
	readonly onHangup: (reload: () => void) => void;
}

export interface StartOptions {
	readonly home: Home;
	readonly config: Config;
	readonly configSource?: ConfigSource;
	/** Bootstrap multiaddrs from the command line, the config and the invitation. */
	readonly bootstrap: readonly string[];
	/** Those of them that the operator may have meant as a mesh to join. `status` warns if none is a member. */
	readonly joinAddresses?: readonly string[];
	/** Program version, for records and logs. */
	readonly version: string;
	/**
	 * Starts a graceful shutdown, which releases leases and flushes writes. A pending startup rejects with the reason.
	 */
	readonly signal: AbortSignal;
}

export interface RunningNode {
	/** Multiaddrs with peer id that others can dial. */
	readonly addresses: readonly string[];
	readonly controlUrl: string;
	/** Resolves after a graceful shutdown. Rejects after a fatal error. */
	readonly ended: Promise<void>;
}
