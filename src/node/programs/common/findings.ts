/**
 * Collects what `init` and `evaluate` learn about this machine. Each "source", such as a Lotus repo or an environment
 * variable, knows some of the `Facts`. The sources are kept in order of precedence, and the first that has a fact
 * decides it.
 *
 * Example: the first source names only a full node, and the second names another full node and a miner. `get` returns
 * the full node of the first, and the miner of the second.
 */

import { isPosterError, PosterError } from '../../../domain/errors.ts';
import type { ActorId } from '../../../domain/ids.ts';
import type { ProgramKind } from '../../../domain/program-kinds.ts';
import type { SectorSizeName } from '../../../domain/proofs/parameters.ts';
import { parseFil } from '../../../input/values.ts';
import type { RpcTarget } from '../../../miner-protocols/rpc-client.ts';
import type { Table } from '../../base/config/load/normalize.ts';
import { parsed } from '../../base/config/schema/fields.ts';
import type { WorkerList } from './workers.ts';

/** Checks an amount, and keeps its spelling for the new config. */
export const feeLimit = parsed((text) => {
	parseFil(text);
	return text;
});

export interface Endpoint {
	/** A URL or API info, which can contain the token. */
	readonly url: string;
	readonly tokenFile?: string | undefined;
}

/** What is known so far of one lotus-miner, Curio cluster or damocles-manager. */
export interface Software {
	readonly program: ProgramKind;
	readonly miners?: readonly ActorId[] | undefined;
	readonly api?: readonly Endpoint[] | undefined;
	/** The full nodes that the program itself uses. */
	readonly fullNodes?: readonly Endpoint[] | undefined;
	readonly repo?: string;
	readonly configFile?: string;
	readonly isRunning?: boolean;
	/** Further keys of its [[miner_software]] entry. */
	readonly settings?: Table | undefined;
}

export interface Facts {
	readonly network: string;
	readonly miners: readonly ActorId[];
	readonly sectorSizes: readonly SectorSizeName[];
	readonly fullNodes: readonly Endpoint[];
	readonly minerApis: readonly Endpoint[];
	/** The [storage] section, and the directories that it names today. */
	readonly storage: { readonly section: Table; readonly paths: readonly string[] };
	/** The API info of each lotus-miner or Curio that has sectors outside these directories. */
	readonly proxies: readonly string[];
	readonly prover: {
		readonly slots: readonly Table[];
		readonly external: readonly Table[];
		/** The slots' devices are CUDA's numbers, which may differ from those of nvidia-smi. */
		readonly hasOwnNumbers?: boolean;
	};
	/** The directory of the proof parameters. */
	readonly params: string;
	readonly maxFee: string;
	/** The repos of lotus-miner. */
	readonly repos: readonly string[];
	/** The fees and addresses that the config copies from a program's saved layers. */
	readonly layerSettings: Table;
	/** The StorageRPCSecret of a Curio cluster. We only sign tokens with it, and never save it. */
	readonly clusterSecret: Uint8Array;
	/** One machine of that cluster, with an admin token. */
	readonly clusterAdmin: RpcTarget;
	readonly software: Software;
	/** The [[miner_software]] entries. */
	readonly records: readonly Table[];
	readonly workerLists: readonly WorkerList[];
	/** The [winning] section. */
	readonly winning: Table;
	/** The ext-prover.cfg of a Damocles manager that has ext-provers. */
	readonly extProverFile: string;
}

export type Source = { readonly [K in keyof Facts]?: Facts[K] | undefined } & {
	/** Shown to the operator. */
	readonly origin: string;
	/** A saved copy of a program's settings, or a repo that nobody has named. It may be out of date. */
	readonly isSaved?: boolean;
};

/** Sources in order of precedence. */
export class Findings {
	readonly #sources: Source[] = [];
	/** Remarks for the operator, such as why a step was skipped. */
	readonly notes: string[] = [];
	/** The optional steps that failed. */
	readonly skipped = new Set<string>();
	/** Why files that may list storage paths could not be read. */
	readonly #unreadable: PosterError[] = [];

	add(...sources: readonly Source[]): void {
		this.#sources.push(...sources);
	}

	/** What a running program says comes after the operator's own choices, and before the saved sources. */
	addRunning(source: Source): void {
		const saved = this.#sources.findIndex(({ isSaved }) => isSaved);
		this.#sources.splice(saved < 0 ? this.#sources.length : saved, 0, source);
	}

	override(source: Source): void {
		this.#sources.unshift(source);
	}

	/** Forgets what the sources so far say about one fact. */
	drop(key: keyof Facts): void {
		for (const source of this.#sources) Object.assign(source, { [key]: undefined });
	}

	get<K extends keyof Facts>(key: K): Facts[K] | undefined {
		return this.#first(key)?.[key] as Facts[K] | undefined;
	}

	/** What each source says about one fact. */
	all<K extends keyof Facts>(key: K): Facts[K][] {
		return this.#sources.map((source) => source[key]).filter((value) => value !== undefined) as Facts[K][];
	}

	origin(key: keyof Facts): string {
		return this.#first(key)?.origin ?? 'default';
	}

	/** Runs a step that setup can do without. Its error becomes a note. */
	async optional<T>(what: string, step: () => Promise<T>): Promise<T | undefined> {
		try {
			return await step();
		} catch (error) {
			if (!isPosterError(error)) throw error;
			this.skipped.add(what);
			this.notes.push(`Skipped ${what}: ${error.message}`);
			return undefined;
		}
	}

	/** Like `optional`, for a file that may list storage paths. It also keeps the error for `requireReadable`. */
	storageFile<T>(what: string, step: () => Promise<T>): Promise<T | undefined> {
		return this.optional(what, () =>
			step().catch((error: unknown) => {
				if (isPosterError(error) && error.meta['isEmpty'] !== true) this.#unreadable.push(error);
				throw error;
			}),
		);
	}

	/** Throws if a file that may list storage paths could not be read. */
	requireReadable(advice: string): void {
		const [error] = this.#unreadable;
		if (error !== undefined) throw new PosterError(error.code, error.message, { advice });
	}

	/** The first source that has the fact. An empty list counts as not having it. */
	#first(key: keyof Facts): Source | undefined {
		return this.#sources.find((source) => [source[key] ?? []].flat().length > 0);
	}
}
