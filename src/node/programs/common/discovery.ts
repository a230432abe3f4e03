/**
 * How `init` and `evaluate` find one program on this machine. Each program implements `Discovery`, and
 * src/node/setup/discovery takes its steps in the order below. They collect their results in `Findings` (findings.ts).
 * In the comments below, "it" is the program.
 */

import type { ProgramKind } from '../../../domain/program-kinds.ts';
import type { RpcTarget } from '../../../miner-protocols/rpc-client.ts';
import type { Table } from '../../base/config/load/normalize.ts';
import type { Endpoint, Findings, Software, Source } from './findings.ts';
import type { ForeignFile } from './foreign-file.ts';
import type { MinerProcess } from './processes.ts';
import type { Repo } from './repos.ts';
import type { WorkerList } from './workers.ts';

export interface Discovery {
	// Its processes.
	/** The beginnings of their names. Linux keeps 15 characters of a name. */
	readonly processNames: readonly string[];
	/** Whether they take the GPU lock of bellperson in their TMPDIR. */
	readonly sharesGpuLock: boolean;

	// Its files.
	readonly repos: readonly Repo[];
	/** If --from names a file with one of these names, the whole repo around that file is read. */
	readonly repoFiles: readonly string[];
	/** Set if other programs use the same file names and sections as this one. They then get to read a path first. */
	readonly readsLast?: boolean;
	/** Undefined if the folder is not one of its own. */
	readFolder(folder: string, findings: Findings, env: NodeJS.ProcessEnv): Promise<PathContent | undefined>;
	/** Undefined if the file is not one of its own. `folder` is undefined for standard input. */
	readToml(
		file: ForeignFile,
		folder: string | undefined,
		context: Pick<Search, 'findings' | 'env'>,
	): Promise<PathContent | undefined>;
	/** Set if its settings are in a database, from which the operator must save them as layers. */
	readonly layers?: Layers;
	/** For a program whose files do not name its miner: finds the miners of its repos among `sources`. */
	findMiners?(sources: readonly Source[], findings: Findings): Promise<Source[]>;
	/** Whether --from has told enough to skip its usual repos. By default, a miner or an API is enough. */
	isDescribedBy?(findings: Findings): boolean;
	readVariables?(env: NodeJS.ProcessEnv): Source[];
	/** Set if it comes with a full node, which the mesh can also use beside other programs. */
	readonly fullNode?: OwnFullNode;

	// The running program.
	/** Adds what the flags and variables of its processes say. */
	readProcesses?(search: Search): Promise<void>;
	/** Adds what its API says. */
	askApi?(search: Search): Promise<void>;
	/** The sector indexes that we have an admin token for. `paths` are those that this machine reads. */
	findIndexes?(findings: Findings, paths: readonly string[]): Promise<SectorIndex[]>;
	/** Reads the workers of each instance whose admin token this user can read. */
	findWorkers?(search: WorkerSearch): Promise<WorkerList[]>;
	/** Completes what the sources have found of it, and adds running instances that they lack. */
	findInstances(found: readonly Software[], search: Search): Promise<Software[]>;

	/** What `init --attach` does. `home` is the node's home. */
	attach(findings: Findings, home: string): Attachment | Promise<Attachment>;
}

export interface Search {
	readonly findings: Findings;
	readonly env: NodeJS.ProcessEnv;
	readonly processes: readonly MinerProcess[];
	/** The program that --attach names. */
	readonly attach?: ProgramKind | undefined;
	/** This node begins a new mesh. */
	readonly isFirstNode?: boolean;
	/** The operator has named the miners, so a running program must not replace them. */
	readonly hasGivenMiners?: boolean;
}

export interface WorkerSearch extends Pick<Search, 'env' | 'processes'> {
	/** The APIs that the operator has named. */
	readonly known: readonly Endpoint[];
}

/** Curio keeps its settings in its database, as named TOML documents called "layers". We read saved copies of them. */
interface Layers {
	/** How to save them. */
	readonly advice: string;
	read(files: readonly ForeignFile[], findings: Findings): Source;
	/** True if the program is in use, and --from names none of its layers. */
	areMissing(search: Search): boolean;
}

interface OwnFullNode {
	readonly repo: Repo;
	/** The full nodes that a command in this environment would use. */
	ofShell(env: NodeJS.ProcessEnv): Promise<readonly Endpoint[]>;
	ofProcess(server: MinerProcess): Promise<readonly Endpoint[]>;
}

export interface SectorIndex {
	readonly target: RpcTarget;
	/** The ids of its stores that are among this machine's paths. */
	readonly localStores: readonly string[];
}

/** Names the step in the note about an index that cannot be read. */
export const INDEX_SEARCH = 'the search for sectors on other machines';

export interface PathContent {
	readonly sources: readonly Source[];
	/** A saved layer, which has its meaning only together with the program's other layers. */
	readonly layer?: ForeignFile & { readonly program: ProgramKind };
}

export interface Attachment {
	/** The sections to add to the node's config. */
	readonly sections: Table;
	/** What the operator must do once the node is running. Further lines of a step are text to paste. */
	readonly steps: readonly string[];
}
