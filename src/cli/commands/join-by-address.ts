/** Creates a home for `start --bootstrap` on an empty machine, once the operator has admitted that machine. */

import { PosterError } from '../../domain/errors.ts';
import type { Role } from '../../domain/roster.ts';
import { createClock } from '../../io/observe/clock.ts';
import { addressFile, configuredRoles } from '../../node/entry/config.ts';
import { homeFlag, homePaths, lockHome, namedPeer, pendingIdentity, requireNewHome } from '../../node/entry/home.ts';
import { awaitAdmission, surveyMachine, surveyMiner } from '../../node/entry/setup.ts';
import { hostName } from '../home/new-home.ts';
import {
	checkMachine,
	createMember,
	flagRoles,
	type JoinOptions,
	type JoinReport,
	loadOwnConfig,
	ownConfigFile,
} from '../home/new-member.ts';
import { asOwner } from '../privileges/index.ts';
import { usageError } from '../process/exit.ts';
import { notify } from '../service/supervisor.ts';
import { type CommonOptions, printRemark, printResult } from '../terminal/output.ts';

/** An interrupted join keeps its identity, so the printed command stays valid. */
export async function joinByAddress(options: JoinOptions & CommonOptions, signal: AbortSignal): Promise<JoinReport> {
	const { bootstrap = [], name = hostName() } = options;
	const paths = homePaths(options.home);
	if (!bootstrap.some(namedPeer)) throw unnamedPeerError(options);
	await requireNewHome(paths.root);
	const roles = await wantedRoles(options);
	if (roles.includes('submitter') && !roles.includes('chain')) {
		throw usageError('a submitter needs the chain role', 'Use --roles chain,submitter.');
	}
	const survey = await surveyMachine({ ...options, roles }, process.env, paths.config);
	if (roles.includes('storage')) await surveyMiner(survey);
	const machine = await checkMachine(options, survey, roles);

	const lock = await asOwner(() => lockHome(paths.lock));
	try {
		const identity = await asOwner(() => pendingIdentity(paths));
		const rosterAdd = `poster-node roster add --id ${identity.id} --name ${name} --roles ${roles.join()} --slots ${machine.slots}`;
		const text = `To admit this machine, run this where you created the mesh:\n  ${rosterAdd}`;
		printResult(options.json, { event: 'waiting', id: identity.id, rosterAdd }, () => text);
		await notify(text);
		const welcome = await awaitAdmission({ identity, bootstrap, clock: createClock(), signal, onWait: printRemark });
		await asOwner(() => addressFile(paths.addresses).write(bootstrap));
		return await createMember(options, machine, identity, welcome);
	} finally {
		await asOwner(() => lock.release());
	}
}

/** A machine is a prover unless its flags or its own config name other roles. */
async function wantedRoles(options: JoinOptions): Promise<readonly Role[]> {
	if (options.roles !== undefined) return options.roles;
	const file = ownConfigFile(options);
	const configured = file === undefined ? [] : configuredRoles(await loadOwnConfig(file));
	const roles = new Set([...configured, ...flagRoles(options)]);
	return roles.size === 0 ? ['prover'] : [...roles];
}

function unnamedPeerError({ home, bootstrap = [], storage }: JoinOptions): PosterError {
	const { root } = homePaths(home);
	return new PosterError('home-missing', `${root} is not initialized, and the address does not name a peer to trust`, {
		advice: [
			'Use the whole address that the first node prints when it starts. It ends in /p2p/12D3KooW…',
			'Or join by invitation. Run this where you created the mesh:',
			`  poster-node roster invite --name ${hostName()} --roles ${storage === undefined ? 'prover' : 'storage'}`,
			'Then repeat your command here with the invitation that it prints:',
			`  poster-node start${homeFlag(root)} --bootstrap ${bootstrap[0]} --invite INVITATION`,
		].join('\n  '),
		meta: { home: root },
	});
}
