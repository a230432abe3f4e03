/** Checks this node's place in the mesh: its roles, its peers, their clocks and the active alarms. */

import { once } from 'node:events';
import { createServer } from 'node:net';
import { minerAddress } from '../../codec/address.ts';
import type { TipSet } from '../../domain/chain.ts';
import { limits } from '../../domain/limits.ts';
import { isPublicNetwork } from '../../domain/network.ts';
import { duration } from '../../domain/text.ts';
import { missingRoles, ownRoles } from '../../node/base/config/roles.ts';
import { unnamedMiners } from '../../node/base/config/served-miners.ts';
import { operatorKeys } from '../../node/base/home/operator-keys.ts';
import { ownEntry } from '../../node/base/membership/roster-file.ts';
import { programVersion } from '../../node/base/runtime/version.ts';
import { headline, type Incident } from '../../node/monitoring/alerts/incident.ts';
import type { NodeRow } from '../../node/monitoring/inventory/report.ts';
import { bySeverity, type ExaminedNode, type Findings, fail, ok, skip, warn } from './finding.ts';

const CLOCK_FIX = 'Run `timedatectl set-ntp true` on the machine whose clock is wrong.';

export function* checkRoles({ home, config, roster, running }: ExaminedNode): Findings {
	const { id } = home.identity;
	const { name, roles: granted, slots } = ownEntry(roster, id);
	// Flags of `start` may have added roles that the config file lacks. Release 0.1 reports no inactive roles.
	const { roles, inactiveRoles } = { ...ownRoles(config, roster, id), ...running?.status };
	const set = (flag: string): string => `On the operator's machine, run \`poster-node roster set ${name} ${flag}\`.`;
	yield inactiveRoles.length === 0
		? ok(`${name} serves as ${roles.join(', ') || 'a relay'}`)
		: fail(
				`the roster does not grant ${inactiveRoles.join(', ')} to ${name}`,
				set(`--roles ${[...granted, ...inactiveRoles].join()}`),
			);
	for (const role of granted.filter((one) => one !== 'bootstrap' && !roles.includes(one))) {
		yield warn(
			`the roster grants ${role}, but the config does not enable it`,
			`Add [${role}] to the config, or revoke the role.`,
		);
	}
	const configured = config.prover?.slots.filter(({ reserve }) => !reserve).length ?? 0;
	if (roles.includes('prover') && configured > slots) {
		yield warn(`the roster allows only ${slots} of ${configured} slots`, set(`--slots ${configured}`));
	}
	for (const miner of unnamedMiners(config.submitter?.miners ?? [], roster)) {
		yield fail(
			`submitter.miners lists ${minerAddress(miner)}, but the roster does not`,
			'Correct the config, or run `poster-node roster miner add`.',
		);
	}
	// A running node reports these as alarms.
	if (running !== undefined) return;
	for (const { reason, advice } of missingRoles(config, roster, id).values()) yield fail(reason, advice);
}

/** A single key puts no deadline at risk, so the finding is never a warning. */
export function* checkOperatorKeys({ home, roster }: Pick<ExaminedNode, 'home' | 'roster'>): Findings {
	const keys = operatorKeys(roster, home.operatorId).map(({ name }) => name);
	yield ok(
		keys.length > 1
			? `the mesh has ${keys.length} operator keys: ${keys.join(', ')}`
			: 'the mesh has only one operator key. If it is lost, the roster and the modes cannot change.\nCreate a spare with `poster-node roster operator add spare --out FILE`.',
	);
}

/** A stopped node must be able to bind its ports. */
export async function* checkProcess({ config, running }: ExaminedNode): Findings {
	if (running !== undefined) {
		const { pid, version } = running.status;
		return yield version === programVersion()
			? ok(`running as process ${pid}`)
			: warn(`the running node is version ${version}, and this command is ${programVersion()}`, 'Restart the node.');
	}
	yield warn('not running, so peers and alarms are not checked', 'Run `poster-node start`, then `doctor` again.');
	for (const address of config.network.listen) {
		const [, , host, , port] = address.split('/');
		const server = createServer().listen(Number(port), host);
		try {
			await once(server, 'listening');
			await once(server.close(), 'close');
		} catch (error) {
			yield fail(
				`cannot listen on ${address}: ${(error as Error).message}`,
				'Change [network] listen, or free the port.',
			);
		}
	}
}

/** The alarm knows whether the mesh can do without a member. */
export function* checkPeers(nodes: readonly NodeRow[], alarms: readonly Incident[] = []): Findings {
	const peers = nodes.filter(({ self }) => !self);
	const up = nodes.filter(({ state }) => state !== 'down');
	const fix = 'Start that node. If it runs, check its --bootstrap address and the firewalls between the machines.';
	if (peers.length > 0 && up.length === nodes.length) yield ok(`all ${nodes.length} members are up`);
	for (const { name } of peers.filter(({ state }) => state === 'down')) {
		const alarm = alarms.find(({ code, subject }) => code === 'member-down' && subject === name);
		yield bySeverity(alarm?.severity)(`${name} is unreachable`, fix);
	}
	const own = nodes.find(({ self }) => self)?.version;
	for (const { name, version } of up.filter((node) => node.version !== own)) {
		yield warn(`${name} runs ${version ?? 'an older release'}, and this node runs ${own}`, 'Upgrade the older one.');
	}
}

/** Proving does not use the wall clock, but invitations, history and stall detection do. */
export function* checkClock(network: string, head: TipSet | undefined, nodes: readonly NodeRow[]): Findings {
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

export function* checkAlarms({ running }: ExaminedNode): Findings {
	// `checkPeers` reports members that are down, and a consequence has the fix of its cause.
	const alarms = running?.status.meshAlarms?.filter(({ code, causedBy }) => code !== 'member-down' && !causedBy);
	if (alarms?.length === 0) yield ok('no other alarm is active in the mesh');
	for (const alarm of alarms ?? []) {
		yield bySeverity(alarm.severity)(`${alarm.code}: ${headline(alarm)}`, alarm.fix);
	}
}
