/**
 * `init` and `evaluate` look for the miner software on this machine, and draft a config from what they find. Each miner
 * program implements `Discovery`, so that the search (src/node/setup/discovery) needs to know none of them.
 *
 * The search has three stages, which add their results to one `Findings` (findings.ts):
 *
 * 1. `FileDiscovery` reads the paths of --from, or else the directories in which the program usually keeps its files.
 *    Such a directory is called a repo, as in Lotus.
 * 2. `ProcessDiscovery` looks at the program's running processes, and asks its API.
 * 3. `attach` drafts the adapter's config, if the operator has asked for that.
 *
 * A step is optional if only some programs need it. Each result is a `Source`: the miners, storage paths and addresses
 * that one file, process or API has named.
 */

import type { ProgramKind } from '../../../domain/program-kinds.ts';
import type { RpcTarget } from '../../../miner-protocols/rpc-client.ts';
import type { Table } from '../../base/config/load/normalize.ts';
import type { Endpoint, Findings, Software, Source } from './findings.ts';
import type { ForeignFile } from './foreign-file.ts';
import type { MinerProcess } from './processes.ts';
import type { Repo } from './repos.ts';
import type { WorkerList } from './workers.ts';

export interface Discovery extends FileDiscovery, ProcessDiscovery {
	/** Drafts what `init --attach` needs to connect the program to the node whose home is `home`. */
	attach(findings: Findings, home: string): Attachment | Promise<Attachment>;
}

interface FileDiscovery {
	/** Where the program keeps its files by default, and the flags and variables that move them. */
	readonly repos: readonly Repo[];
	/** If --from names a file with one of these names, the whole repo around that file is read. */
	readonly repoFiles: readonly string[];
	/** Set if other programs use the same file names and sections as this one. They then get to read a path first. */
	readonly readsLast?: boolean;
	/** Reads a repo. Returns undefined if the folder does not belong to this program. */
	readFolder(folder: string, findings: Findings, env: NodeJS.ProcessEnv): Promise<PathContent | undefined>;
	/**
	 * Reads a single config file. Returns undefined if the file does not belong to this program. `folder` is the file's
	 * directory, or undefined for standard input.
	 */
	readToml(
		file: ForeignFile,
		folder: string | undefined,
		context: Pick<Search, 'findings' | 'env'>,
	): Promise<PathContent | undefined>;
	/** Set if the program keeps its settings in a database, from which the operator must first save them to files. */
	readonly layers?: Layers;
	/** Some programs do not name their miner in their files. This step finds the miner of each repo among `sources`. */
	findMiners?(sources: readonly Source[], findings: Findings): Promise<Source[]>;
	/**
	 * True if the paths of --from have described the program so well that its default repos need not be read. Without
	 * this step, a miner or an API address is enough.
	 */
	isDescribedBy?(findings: Findings): boolean;
	/** Reads the program's variables from the operator's shell. */
	readVariables?(env: NodeJS.ProcessEnv): Source[];
	/** Set if the program comes with a full node, which the mesh can also use beside other programs. */
	readonly fullNode?: OwnFullNode;
}

interface ProcessDiscovery {
	/** How the names of the program's processes begin. Linux keeps only 15 characters of a name. */
	readonly processNames: readonly string[];
	/** True if those processes take bellperson's GPU lock in their TMPDIR, so that our slots can take turns with them. */
	readonly sharesGpuLock: boolean;
	/** Adds what the flags and variables of the running processes say to the findings. */
	readProcesses?(search: Search): Promise<void>;
	/** Adds what the program's API says to the findings. */
	askApi?(search: Search): Promise<void>;
	/**
	 * Finds the program's indexes of sectors, as far as we have an admin token for them. They show which sectors are
	 * stored on other machines. `paths` are the storage paths that this machine reads.
	 */
	findIndexes?(findings: Findings, paths: readonly string[]): Promise<SectorIndex[]>;
	/** Lists the workers of each running instance whose admin token this user can read. */
	findWorkers?(search: WorkerSearch): Promise<WorkerList[]>;
	/** Completes the instances that the earlier steps have `found`, and adds the running ones that they have missed. */
	findInstances(found: readonly Software[], search: Search): Promise<Software[]>;
}

/** What the steps of one search share. */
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
	/** Tells the operator how to save the layers. */
	readonly advice: string;
	read(files: readonly ForeignFile[], findings: Findings): Source;
	/** True if the program is in use, and --from names none of its layers. */
	areMissing(search: Search): boolean;
}

interface OwnFullNode {
	readonly repo: Repo;
	/** The full nodes that a command in this environment would use. */
	ofShell(env: NodeJS.ProcessEnv): Promise<readonly Endpoint[]>;
	/** The full nodes that the flags and variables of a running process name. */
	ofProcess(server: MinerProcess): Promise<readonly Endpoint[]>;
}

export interface SectorIndex {
	readonly target: RpcTarget;
	/** The ids of its stores that are among this machine's paths. */
	readonly localStores: readonly string[];
}

/** Names the step in the note about an index that cannot be read. */
export const INDEX_SEARCH = 'the search for sectors on other machines';

/** What one path of --from has turned out to hold. */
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
