/** Models of the systems that an attached mesh proves for. Their adapter runs on `storage-1`. */
import { open } from 'node:fs/promises';
import { fakeDamoclesManager } from '../../support/fakes/damocles-manager.ts';
import { fakeLotusMiner } from '../../support/fakes/lotus-miner.ts';
import { openExtProver } from '../interop/damocles.ts';
import { quietPort } from '../interop/faults/quiet-port.ts';
import { MINER } from './layouts.ts';
import type { Rig } from './rig.ts';

export const ADAPTER_NODE = 'storage-1';
/** `HeartbeatInterval` in lotus storage/paths/index.go. */
const LOTUS_HEARTBEAT_MS = 10_000;

export interface Caller {
	/** The adapter's sections of the config. */
	readonly config: object;
	/** The fake lotus-miner or damocles-manager. */
	readonly server?;
	/** Runs once the nodes do. */
	attach?(): Promise<unknown>;
	stop?(): unknown;
	start?(): Promise<unknown>;
}

const CALLERS = {
	async lotus(_rig: Rig, stack: AsyncDisposableStack): Promise<Caller> {
		const miner = await fakeLotusMiner();
		stack.defer(miner.close);
		stack.use(setInterval(() => void miner.heartbeat(), LOTUS_HEARTBEAT_MS));
		miner.methods.ActorAddress = () => `f0${MINER}`;
		return {
			config: { lotus_worker: { api_info: [miner.apiInfo], listen: `127.0.0.1:${await quietPort()}` } },
			server: miner,
			stop() {
				miner.close();
				miner.restart();
			},
			start: miner.reopen,
		};
	},

	/** Curio only calls, and keeps no session. */
	curio: async (): Promise<Caller> => ({ config: { curio: { listen: `127.0.0.1:${await quietPort()}` } } }),

	async damocles(_rig: Rig, stack: AsyncDisposableStack): Promise<Caller> {
		const manager = await fakeDamoclesManager();
		stack.defer(manager.close);
		const config = { damocles_worker: { managers: [`/ip4/127.0.0.1/tcp/${manager.port}`] } };
		return { config, server: manager, stop: manager.close, start: manager.reopen };
	},

	/** damocles-manager runs `poster-node ext-prover` as its child. */
	async 'ext-prover'(rig: Rig, stack: AsyncDisposableStack): Promise<Caller> {
		let child = new DisposableStack();
		const start = async () => {
			child = stack.use(new DisposableStack());
			const log = stack.use(await open(`${rig.node(ADAPTER_NODE).process.logFile}.ext-prover`, 'a'));
			await openExtProver('window_post', rig.home(ADAPTER_NODE), child, log.fd);
		};
		return { config: {}, attach: start, stop: () => child.dispose(), start };
	},
};

export type CallerName = keyof typeof CALLERS;

export function startCaller(name: CallerName, rig: Rig, stack: AsyncDisposableStack): Promise<Caller> {
	return CALLERS[name](rig, stack);
}
