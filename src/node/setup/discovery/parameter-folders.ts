import { minerProcesses, parameterSources, procFolder } from '../../programs/common/processes.ts';
import { PROCESS_NAMES } from '../../programs/index.ts';

/**
 * The parameter directories that the running miner software uses. Under sudo, `params fetch` may write into these.
 * `suspect` is the home's owner, whose processes are ignored because they could pose as miner software.
 */
export async function runningParameterFolders(suspect: number | undefined): Promise<string[]> {
	const processes = await minerProcesses(procFolder(process.env), PROCESS_NAMES);
	const sources = await parameterSources(processes.filter(({ uid }) => uid !== suspect));
	return sources.flatMap(({ params }) => params ?? []);
}
