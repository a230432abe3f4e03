/** Runs the checks of `doctor`. They change nothing in the home. A running node checks its own settings. */
import { resolve } from 'node:path';
import { expected } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import type { SettingsReport } from '../../node/base/config/settings.ts';
import { openHome } from '../../node/base/home/home.ts';
import { loadRoster } from '../../node/base/membership/roster-file.ts';
import type { NodesReport } from '../../node/monitoring/observations/members/report.ts';
import type { StatusReport } from '../../node/operations/control/api.ts';
import { attempt, type CheckResult, run } from '../../node/operations/doctor/finding.ts';
import type { DoctorReport } from '../../node/operations/doctor/start.ts';
import type { ReloadReport } from '../../node/operations/reload/reloader.ts';
import type { Log } from '../../ports/log.ts';
import { findControl, unlessOlder } from '../control-client.ts';
import { withCause } from './causes.ts';
import { checkConfig } from './config.ts';
import { checkMeshCoverage } from './coverage.ts';
import type { Member, Running } from './member.ts';
import { checkAlarms, checkClock, checkOperatorKeys, checkPeers, checkVersion } from './mesh.ts';
import { checkSlots } from './proving.ts';
import { checkRunningService } from './service.ts';
import { askForSteps, stepResults } from './steps.ts';
import { checkVerdicts } from './verdict.ts';

export interface Target {
	readonly home: string;
	readonly config?: string;
}

/** Returns the chain's head, if a full node answered. */
type Examination = AsyncGenerator<CheckResult, DoctorReport['head']>;

export async function* examine(target: Target, log: Log): AsyncGenerator<CheckResult> {
	const member = yield* attempt('config', openMember(target.home));
	if (member !== undefined) {
		for await (const result of examineMember(target, member, log)) yield withCause(result, member.running?.status);
	}
	// The node keeps running while its home is broken. Its verdict may have changed during the checks.
	const running = await findRunning(target.home).catch(expected);
	const status = running instanceof Error ? undefined : running?.status;
	if (member !== undefined || status !== undefined) yield* run('verdict', checkVerdicts(status));
}

async function* examineMember(target: Target, member: Member, log: Log): AsyncGenerator<CheckResult> {
	const { running, home, roster } = member;
	// A node of release 0.1 reports neither its peers nor the mesh's alarms.
	const peers = running?.status.meshAlarms && running.control.get<NodesReport>('/nodes?clocks');
	peers?.catch(expected);
	const own = running && (yield* attempt('node', running.control.get<SettingsReport>('/config').catch(unlessOlder)));
	const head =
		running !== undefined && own !== undefined && resolve(target.config ?? own.file) === own.file
			? yield* examineRunning(member, running, own.file, log)
			: yield* examineFile(member, target.config ?? home.paths.config, log);
	yield* run('keys', checkOperatorKeys(member));
	const { nodes = [] } = (peers && (yield* attempt('peers', peers))) ?? {};
	if (running !== undefined) {
		yield* run('node', [checkVersion(running.status)]);
		yield* run('coverage', checkMeshCoverage(roster, running.status));
		yield* run('slots', checkSlots(running.status, nodes));
	}
	yield* run('peers', checkPeers(nodes, running?.status.meshAlarms));
	yield* run('clock', checkClock(roster.network, head, nodes));
	yield* run('alarms', checkAlarms(member));
}

async function* examineRunning(member: Member, running: Running, file: string, log: Log): Examination {
	const { control, status } = running;
	const asked = control.post<DoctorReport>('/doctor', {}, limits.doctorAnswerMs);
	const steps = askForSteps(control);
	const [edits] = await Promise.all([
		control.get<ReloadReport>('/reload').catch(expected),
		Promise.allSettled([asked, steps]),
	]);
	yield* run('config', checkConfig(file, edits));
	yield* run('service', checkRunningService(member.home, file));
	const { checks = [], head } = (yield* attempt('node', asked)) ?? {};
	yield* checks;
	yield* stepResults((yield* attempt('node', steps)) ?? [], status);
	// This process can try an edit only if the file alone decides the node's settings.
	if (edits instanceof Error || edits.overrides?.length || edits.applied.length + edits.needsRestart.length === 0)
		return head;
	const { examineSettings } = await import('./file.ts');
	for await (const result of examineSettings(member, file, log)) {
		const isNew =
			result.status === 'fail' &&
			result.check !== 'service' &&
			!checks.some(({ message }) => message === result.message);
		if (isNew) yield { ...result, message: `with the edited config, ${result.message}` };
	}
	return head;
}

/** Loaded on demand, because it needs most of a node. */
async function* examineFile(member: Member, file: string, log: Log): Examination {
	return yield* (await import('./file.ts')).examineFile(member, file, log);
}

async function openMember(root: string): Promise<Member> {
	const home = await openHome(root);
	return { home, roster: (await loadRoster(home)).roster, running: await findRunning(root) };
}

async function findRunning(home: string): Promise<Running | undefined> {
	const control = await findControl(home);
	return control && { control, status: await control.get<StatusReport>('/status') };
}
