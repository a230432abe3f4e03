/** `start --service` joins a mesh if this machine has no home yet, installs the systemd unit and starts it. */

import { PosterError } from '../../domain/errors.ts';
import { homeFlag, isHome, isSeparated, openHome } from '../../node/entry/home.ts';
import { connectControl } from '../client/control-client.ts';
import { waitForStoppingNode } from '../home/stopping-node.ts';
import { askRoot, becomeOwner } from '../privileges/index.ts';
import { untilShutdown } from '../process/end-signals.ts';
import { requireRootAndSystemd, unitType } from '../service/install.ts';
import { printRemark, printResult, useStdoutAsLog } from '../terminal/output.ts';
import { setUpService } from './service.ts';
import { checkJoinAddresses, ensureHome, runningText, type StartCommandOptions } from './start.ts';

/** The unit passes no other flag to the node. */
const FLAGS_FOR_EXISTING_HOME = ['home', 'config', 'service', 'json'];

export async function startService(options: StartCommandOptions): Promise<void> {
	useStdoutAsLog();
	if (!isSeparated()) requireRootAndSystemd('Repeat the command with sudo.');
	if (!(await isHome(options.home))) {
		await untilShutdown((signal) => ensureHome(options, signal));
		// From here on, Ctrl-C ends this command at once.
		process.removeAllListeners('SIGINT').removeAllListeners('SIGTERM');
	} else if (Object.keys(options).some((flag) => !FLAGS_FOR_EXISTING_HOME.includes(flag))) {
		printRemark('This machine already has a home, so the service uses its config and ignores the other flags.');
	}
	await becomeOwner();
	await waitForStoppingNode(options.home);
	const home = await openHome(options.home);
	await checkJoinAddresses(home, options.bootstrap ?? []);
	const { root } = home.paths;
	const flags = { home: root, config: options.config, install: true };
	const { report, state, isChanged } = await setUpService(flags);
	const { name, user, notes } = report;
	for (const note of notes) printRemark(note);
	if (state === 'terminal') {
		throw new PosterError('home-in-use', `a node already runs ${root}, outside ${name}.service`, {
			advice: `Run \`sudo poster-node stop --drain${homeFlag(root)}\`, and repeat the command.`,
		});
	}
	if (state === 'stopped') {
		printRemark(`Starting ${name}.service as the user ${user}. Its log: sudo journalctl -fu ${name}`);
		printRemark('A new prover first downloads its parameters. Ctrl-C ends only this wait.');
	} else if (isChanged) {
		printRemark(`The unit has changed, and the node was not restarted. To apply it: sudo systemctl restart ${name}`);
	}
	await askRoot('enableUnit', flags);
	const { id } = home.identity;
	// Before systemd 246, the start does not wait until the node answers.
	const isReady = (await unitType()) === 'notify';
	const node = isReady ? await connectControl(root) : undefined;
	const addresses = node ? (await node.get('/status')).addresses : [];
	printResult(options.json, { event: 'started', id, addresses, service: name }, () =>
		runningText(home, addresses, true),
	);
}
