/**
 * Holds the roster in force. A new one comes from a peer (`offer`) or from a command on this machine (`accept`). If it
 * is properly signed and supersedes the current one, it is saved, and only then passed to the listeners and the core.
 */
import type { EventOf } from '../../../core/api.ts';
import { expected, isPosterError, PosterError } from '../../../domain/errors.ts';
import type { Roster } from '../../../domain/roster.ts';
import type { Log } from '../../../ports/log.ts';
import type { Home } from '../home/home.ts';
import { loadRoster, type SignedRoster, saveRoster, supersedes, verifyRoster } from './roster-file.ts';

export interface RosterKeeperOptions {
	readonly home: Home;
	readonly log: Log;
	readonly enqueue: (event: EventOf<'roster'>) => void;
	/** Called when a saved roster names a different network. The node must restart. */
	readonly moved: (reason: PosterError) => void;
}

/** `isOwn` is true for an edit that was signed on this machine. */
type ReplaceListener = (before: SignedRoster, after: SignedRoster, isOwn: boolean) => Promise<void>;

export class RosterKeeper {
	#beforeReplace: ReplaceListener | undefined;
	readonly #options: RosterKeeperOptions;
	readonly #listeners: ((roster: Roster) => void)[] = [];
	#current: SignedRoster;
	/** Serializes updates, so that an older roster cannot overwrite a newer one on disk. */
	#lastUpdate: Promise<unknown> = Promise.resolve();

	constructor(options: RosterKeeperOptions, current: SignedRoster) {
		this.#options = options;
		this.#current = current;
	}

	get current(): SignedRoster {
		return this.#current;
	}

	/** Calls the listener each time that a roster is applied. */
	onChange(listener: (roster: Roster) => void): void {
		this.#listeners.push(listener);
	}

	/** Waits for the listener before a roster is saved. */
	beforeReplace(listener: ReplaceListener): void {
		this.#beforeReplace = listener;
	}

	/** Handles a roster from a peer. An invalid one is logged and an outdated one is ignored. */
	async offer(bytes: Uint8Array): Promise<void> {
		try {
			await this.#queueUpdate(bytes, false);
		} catch (error) {
			if (!isPosterError(error)) throw error;
			this.#options.log.warn({ code: error.code, error }, 'cannot accept a roster from a peer');
		}
	}

	/** Takes an edit that a command saved in the home while this node was starting. */
	async takeSaved(): Promise<void> {
		const saved = await loadRoster(this.#options.home).catch(expected);
		if (!(saved instanceof Error)) await this.offer(saved.bytes);
	}

	/**
	 * Takes an edit that was signed on this machine, and returns the roster in force afterwards. Rejects with
	 * `roster-bad`, `roster-signature` or `file-io`.
	 */
	accept(bytes: Uint8Array): Promise<SignedRoster> {
		return this.#queueUpdate(bytes, true);
	}

	#queueUpdate(bytes: Uint8Array, isOwn: boolean): Promise<SignedRoster> {
		const accepted = this.#lastUpdate.then(() => this.#update(bytes, isOwn));
		this.#lastUpdate = accepted.catch(() => undefined);
		return accepted;
	}

	async #update(bytes: Uint8Array, isOwn: boolean): Promise<SignedRoster> {
		const { home, log, enqueue, moved } = this.#options;
		const candidate = verifyRoster(bytes, home.operatorId, home.identity, 'the received roster');
		const oldNetwork = this.#current.roster.network;
		if (!supersedes(candidate, this.#current)) return this.#current;
		// An edit that started from an outdated roster can still be repeated. It must not undo one that was delivered.
		if (isOwn && candidate.roster.version <= this.#current.roster.version) return this.#current;
		await this.#beforeReplace?.(this.#current, candidate, isOwn);
		await saveRoster(home, candidate);
		this.#current = candidate;
		if (candidate.roster.network !== oldNetwork) {
			moved(networkChanged(oldNetwork, candidate.roster));
			return candidate;
		}
		log.info(
			{ version: candidate.roster.version, peers: candidate.roster.peers.length },
			`roster version ${candidate.roster.version} is in force`,
		);
		this.apply();
		enqueue({ type: 'roster', roster: candidate.roster, hash: candidate.hash });
		return candidate;
	}

	/** Passes the current roster to the listeners. */
	apply(): void {
		for (const listener of this.#listeners) listener(this.#current.roster);
	}
}

function networkChanged(before: string, { version, network }: Roster): PosterError {
	const message = `roster version ${version} changed the network from ${before} to ${network}`;
	return new PosterError('network-changed', message, {
		advice: 'Restart this node, unless a service manager does so. The new roster is already saved.',
		meta: { before, network, version },
	});
}
