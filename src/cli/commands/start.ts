/** `start` runs the node until shutdown. */
import '../../node/runtime/young-generation.ts';
import { isPosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import { checkNetwork, loadConfig } from '../../node/config/config.ts';
import { parsePeerAddress } from '../../node/config/peer-address.ts';
import type { StartOptions } from '../../node/config/start-options.ts';
import { readAddresses } from '../../node/home/address-file.ts';
import { openHome } from '../../node/home/home.ts';
import { loadRoster, ownEntry } from '../../node/membership/roster-file.ts';
import { programVersion } from '../../node/runtime/version.ts';
import { untilShutdown } from '../end-signals.ts';
import { ignoreClosedStdout, printJson, printRemark, printText } from '../output.ts';

export interface StartCommandOptions {
	readonly home: string;
	readonly config?: string;
	readonly bootstrap?: readonly string[];
	readonly json?: boolean;
}

export async function start(options: StartCommandOptions): Promise<void> {
	await untilShutdown((signal) => run(options, signal));
}

async function run(options: StartCommandOptions, signal: AbortSignal): Promise<void> {
	ignoreClosedStdout();
	const prepared = await prepare(options, signal);
	const { startNode } = await import('../../node/compose/start-node.ts');
	const node = await startNode(prepared);
	const { id } = prepared.home.identity;
	if (options.json) printJson({ event: 'started', id, addresses: node.addresses, control: node.controlUrl });
	else printText([`Node ${id} is running.`, ...node.addresses.map((address) => `  ${address}`)].join('\n'));
	await node.ended;
}

async function prepare(options: StartCommandOptions, signal: AbortSignal): Promise<StartOptions> {
	const home = await openHome(options.home);
	const config = await loadConfig(options.config ?? home.paths.config);
	const roster = await loadRoster(home);
	checkNetwork(config, roster.roster.network);
	try {
		ownEntry(roster.roster, home.identity.id);
	} catch (error) {
		if (!isPosterError(error, 'not-in-roster')) throw error;
		// A newly invited node has an old roster. Members with the newer one will accept it and send that roster.
		printRemark(`${error.message}.\n  ${error.advice}\n  Waiting for a roster that lists this node.`);
	}
	const bootstrap = [
		...(options.bootstrap ?? []),
		...config.network.bootstrap,
		...(await savedAddresses(home.paths.addresses)),
	];
	return { home, config, bootstrap: [...new Set(bootstrap)], version: programVersion(), signal };
}

async function savedAddresses(file: string): Promise<string[]> {
	return (await readAddresses(file, limits.inviteBytes)).flatMap((line) => {
		try {
			return [parsePeerAddress(line)];
		} catch (error) {
			if (!isPosterError(error, 'bad-value')) throw error;
			printRemark(`${file}: ignoring ${line}: ${error.message}`);
			return [];
		}
	});
}
