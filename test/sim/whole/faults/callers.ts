/** Faults of the system for which an attached mesh proves. */
import type { Caller } from '../callers/caller.ts';
import type { LotusMiner } from '../callers/lotus.ts';
import type { Layout } from '../layout.ts';
import { empty } from './chain.ts';
import { type FaultKind, type FaultKinds, minerOf, type Repair, set } from './fault.ts';

/** The miners whose deadlines the caller proves. */
const attached = ({ caller, miners }: Layout): string[] =>
	miners.filter(({ mode = 'active' }) => caller !== undefined && mode !== 'active').map(({ id }) => `f0${id}`);

function onCaller(inject: (caller: Caller) => Repair, ...kinds: readonly string[]): FaultKind {
	return {
		places: (layout) =>
			kinds.length === 0 || kinds.includes(layout.caller) ? attached(layout).map((miner) => `${miner} caller`) : [],
		inject: ({ callers }, miner) =>
			inject(callers.find(({ miners }) => miners.some(({ id }) => id === minerOf(miner)))),
	};
}

export const CALLER_FAULTS: FaultKinds = {
	'caller-killed': onCaller((caller) => {
		caller.kill();
		return () => caller.start();
	}),
	'caller-idle': onCaller((caller) => set(caller, 'isIdle', true)),
	'caller-sends-nothing': onCaller((caller) => set(caller, 'isMute', true)),
	'caller-firewall': onCaller((caller) => caller.world.firewall(caller, caller.adapter), 'lotus', 'curio', 'damocles'),
	'caller-wallet-empty': {
		places: attached,
		inject: (world, miner) => empty(world, world.chain.workerOf(minerOf(miner))),
	},
	'lotus-token-changed': onCaller((caller) => {
		const { server } = caller as LotusMiner;
		server.restart();
		return set(server, 'token', `${server.token}new`);
	}, 'lotus'),
};
