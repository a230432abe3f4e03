/** Drives the node's real stop logic on a simulated machine, and checks rule R3. */
import { limits } from '../../../src/domain/limits.ts';
import { startStop } from '../../../src/node/operations/control/stop.ts';
import { silentLog } from '../../support/silent-log.ts';
import type { SimNode } from './node.ts';

/** Duration of a graceful shutdown. */
export const ENDING_MS = 500;

export class SimStopper {
	readonly #node: SimNode;
	/** The run of the machine that refuses new calls. */
	#drainedLife: number | null = null;

	constructor(node: SimNode) {
		this.#node = node;
	}

	get isDraining(): boolean {
		return this.#drainedLife === this.#node.life;
	}

	/** `stop --drain` or SIGTERM. Calls `stopped` when the process has ended. */
	begin(how: 'drain' | 'signal', stopped: () => void = () => {}): void {
		const node = this.#node;
		const { world, now: begunAt } = node;
		if (!node.isAwake || this.isDraining) return;
		const routes = new Map<string, (context: unknown) => void>();
		const openCalls = (): number => world.callers.openOn(node).length;
		const every = (name: string, ms: number, task: () => void): void =>
			node.later(ms, () => {
				task();
				every(name, ms, task);
			});
		const parts = {
			clock: { now: () => node.now },
			log: silentLog,
			core: new Proxy({}, { get: (_, method: 'load') => () => node.reader()[method]() }),
			enqueue: node.give.bind(node),
			tasks: { every },
			control: { routes: { on: (_method: string, path: string, handler: () => void) => routes.set(path, handler) } },
		};
		const drain = (): void => {
			this.#drainedLife = node.life;
		};
		const signal = startStop(parts as never, { drain, openCalls }, () => {
			if (openCalls() > 0 && node.now - begunAt < limits.requestStopMs)
				world.watch.violate('R3 a stopping node abandons a request');
			node.give({ type: 'stopping' });
			node.later(ENDING_MS, () => world.crash(node) && stopped());
		});
		if (how === 'signal') signal();
		else routes.get('/drain')?.({ status: () => {}, json: () => {} });
	}
}
