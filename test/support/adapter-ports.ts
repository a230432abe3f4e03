/** A node as the adapters see it. The test settles each requested proof. */

import { raceSignal } from 'race-signal';
import { limits } from '../../src/domain/limits.ts';
import { AdapterList } from '../../src/miner-protocols/adapter-list.ts';
import { PROGRAMS } from '../../src/node/programs/index.ts';
import { MINER } from './lotus-recordings.ts';
import { ManualClock } from './manual-clock.ts';
import { memoryLog } from './memory-log.ts';
import { host } from './system-host.ts';
import { strictTasks } from './tasks.ts';
import { until } from './until.ts';

export function adapterPorts() {
	const calls = [];
	const slots = { window: 2, winning: 1 };
	const alarms = new Map();
	const clock = new ManualClock();
	const prove = (request, signal, hook?) => {
		const call = { request, signal, onProgress: hook, read: hook, ...Promise.withResolvers() };
		calls.push(call);
		return raceSignal(call.promise, signal);
	};
	return {
		service: {
			proveWindow: prove,
			proveWinning: prove,
			slots: (kind, _miner, proofType = 0) => ([0, 10].includes(proofType) ? slots[kind] : 0),
			offer: () => ({ state: 'offered', proofEpochs: 1 }),
			retryMs: () => 20_000,
			hasStorage: () => true,
			holds: () => true,
			miners: () => [MINER],
		},
		...host,
		clock,
		tasks: strictTasks(clock),
		log: memoryLog(),
		adapters: new AdapterList(
			clock,
			(name, facts) => (facts ? alarms.set(name, facts) : alarms.delete(name)),
			PROGRAMS,
		),
		calls,
		slots,
		alarms,
		nextCall: async () => {
			await until('a proof is requested', () => calls.length > 0);
			return calls.shift();
		},
		/** Advances the clock until the condition holds. */
		runUntil: (what: string, holds: () => boolean) =>
			until(what, () => {
				clock.advance(limits.adapterPollMs);
				return holds();
			}),
	};
}
