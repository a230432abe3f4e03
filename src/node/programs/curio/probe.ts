import { z } from 'zod';
import { expected, isPosterError } from '../../../domain/errors.ts';
import { parseMiner } from '../../../input/values.ts';
import { RpcClient } from '../../../miner-protocols/rpc-client.ts';
import type { ProbeApi } from '../common/probe-api.ts';
import { CurioInfo } from './info.ts';
import { withLogin } from './login.ts';

/**
 * `StartupTime` serves as the machine's session, whose change shows a restart. A machine writes it before its API
 * listens, and again if its miners change (cmd/curio/tasks/tasks.go:499).
 */
const Info = CurioInfo.partial({ HostPort: true }).extend({ StartupTime: z.object({ Time: z.string() }).optional() });
const NO_WINDOW_POST = 'No Curio machine runs WindowPoSt';

/** `Info` does nothing but read the machine's row, so it fails only without the database (curio cmd/curio/rpc/rpc.go:392). */
export const probeCurio: ProbeApi = async (target, http, signal) => {
	const info = await new RpcClient(target, http).call('Info', [], Info, signal).catch(expected);
	if (isPosterError(info)) {
		if (info.code !== 'adapter-rpc') throw info;
		const advice = "Start or repair Curio's database. If it runs, restart Curio.";
		return {
			problem: { title: 'Curio cannot use its database', reason: `${info.message}.`, advice, needsNoStart: true },
		};
	}
	const { host } = new URL(target.label);
	const session = info.StartupTime?.Time;
	const isOff = !info.Tasks.includes('WdPost');
	const work = {
		session,
		listedAs: info.HostPort,
		// Every machine has some task. The list is empty if it has failed to write its details (tasks.go:754).
		...(info.Tasks.length > 0 && { isOff }),
		miners: info.Miners.map(parseMiner),
		minesBlocks: info.Tasks.includes('WinPost'),
	};
	if (isOff) {
		const reason = `Curio on ${host} lacks the task WdPost.`;
		const advice = `Give Curio on ${host} a layer with EnableWindowPost, and restart it.`;
		return { ...work, idle: { title: NO_WINDOW_POST, reason, advice, sparesBlocks: true } };
	}
	// A cordoned machine starts no task, not even a WindowPoSt (harmony/harmonytask/harmonytask.go:455).
	if (info.Unschedulable) {
		const reason = `Curio on ${host} is cordoned.`;
		const advice = `On that machine, run \`${withLogin(`curio cli --machine ${host} uncordon`)}\`.`;
		return { ...work, idle: { title: NO_WINDOW_POST, reason, advice } };
	}
	return work;
};
