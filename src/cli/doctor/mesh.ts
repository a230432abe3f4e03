/** Checks this node's place in the mesh: its peers, their clocks and the active alarms. */
import type { TipSet } from '../../domain/chain/chain.ts';
import { isPublicNetwork } from '../../domain/chain/network.ts';
import { limits } from '../../domain/limits.ts';
import { programVersion, startCommandFor } from '../../node/entry/home.ts';
import {
	bySeverity,
	type Finding,
	type Findings,
	failure,
	fixOf,
	groupsOf,
	headline,
	leadOf,
	minersOf,
	type NodeRow,
	ok,
	type StatusReport,
	separateFaults,
	severityOf,
	skip,
	warn,
} from '../../node/entry/reports.ts';
import { operatorKeys } from '../../node/entry/roster.ts';
import { duration } from '../../text/format.ts';
import { noAnswerOf } from '../client/control-client.ts';
import type { Member } from './member.ts';

/** Stands for an incident that is not limited to certain miners. Its finding then names no miner. */
const EVERY_MINER = '';
const CLOCK_FIX = 'Run `timedatectl set-ntp true` on the machine whose clock is wrong.';

export function* checkOperatorKeys({ home, roster }: Pick<Member, 'home' | 'roster'>): Findings {
	const keys = operatorKeys(roster, home.operatorId).map(({ name }) => name);
	yield keys.length > 1
		? ok(`the mesh has ${keys.length} operator keys: ${keys.join(', ')}`)
		: warn(
				'the mesh has only one operator key. If it is lost, the roster and the modes cannot change.',
				'Create a spare key with `poster-node roster operator add spare --out FILE`.',
			);
}

export function checkProcess({ home, running, whySilent }: Member): Finding {
	if (noAnswerOf(whySilent) === 'stopped')
		return warn(
			'not running, so peers and alarms are not checked',
			`Run \`${startCommandFor(home.paths.root)}\`, then \`doctor\` again.`,
		);
	if (running === undefined)
		return { ...failure(whySilent), status: noAnswerOf(whySilent) === 'busy' ? 'fail' : 'warn' };
	const { pid, version } = running.status;
	return version === programVersion()
		? ok(`running as process ${pid}`)
		: warn(`the running node is version ${version}, and this command is ${programVersion()}`, 'Restart the node.');
}

export function* checkPeers(nodes: readonly NodeRow[], foreign?: StatusReport['foreignBootstrap']): Findings {
	if (foreign !== undefined) yield warn(foreign.reason, foreign.advice);
	const peers = nodes.filter(({ self }) => !self);
	const up = nodes.filter(({ state }) => state !== 'down');
	const fix = 'Start that node. If it runs, check its bootstrap address and the firewalls between the machines.';
	if (peers.length > 0 && up.length === nodes.length) yield ok(`all ${nodes.length} members are up`);
	for (const { name, drained } of peers.filter(({ state }) => state === 'down')) {
		const finding = drained ? warn(`${name} was drained`, 'Start that node.') : warn(`${name} is unreachable`, fix);
		yield { ...finding, alarm: { code: 'member-down', subject: name } };
	}
	const ownVersion = nodes.find(({ self }) => self)?.version;
	for (const { name, version } of up.filter((node) => node.version !== null && node.version !== ownVersion)) {
		yield warn(`${name} runs ${version}, and this node runs ${ownVersion}`, 'Upgrade the older one.');
	}
}

/** Proving does not use the wall clock, but invitations, history and stall detection do. */
export function* checkClock(
	network: string,
	head: Pick<TipSet, 'timestamp'> | undefined,
	nodes: readonly NodeRow[],
): Findings {
	const offsets = nodes.flatMap(({ name, self, clockOffsetMs: ms }) => (self || ms === null ? [] : { name, ms }));
	// A head in the past says nothing about this clock, because the full node may be behind.
	if (head !== undefined && isPublicNetwork(network)) {
		offsets.push({ name: 'the chain', ms: Math.max(0, head.timestamp * 1000 - Date.now()) });
	}
	if (offsets.length === 0) return yield skip('needs a peer or a public chain to compare with');
	const wrong = offsets.filter(({ ms }) => Math.abs(ms) > limits.clockToleranceMs);
	if (wrong.length === 0)
		yield ok(`within ${duration(limits.clockToleranceMs)} of every clock that it was compared with`);
	for (const { name, ms } of wrong) {
		yield warn(`this machine is ${duration(Math.abs(ms))} ${ms > 0 ? 'behind' : 'ahead of'} ${name}`, CLOCK_FIX);
	}
}

/** One finding for each cause with its consequences. It names a miner only if all of them concern just that miner. */
export function* checkAlarms({ running }: Member): Findings {
	const alarms = running?.status.meshAlarms;
	const groups = groupsOf(alarms ?? []);
	if (alarms !== undefined && groups.length === 0) yield ok('no alarm is active in the mesh');
	for (const group of groups) {
		const { cause, consequences } = group;
		const [miner, ...others] = new Set([cause, ...consequences].flatMap((one) => minersOf(one) ?? EVERY_MINER));
		const isAboutOneMiner = miner && others.length === 0;
		const failOrWarn = bySeverity(severityOf(group));
		const finding = failOrWarn(`${headline(leadOf(group))} [${cause.code}]`, fixOf(group));
		yield { ...finding, ...(isAboutOneMiner && { miner }), incident: cause.id };
		for (const one of separateFaults(group))
			yield { ...bySeverity(one.severity)(`${headline(one)} [${one.code}]`, one.fix), incident: one.id };
	}
}
