/** Starts a node. This folder wires all subjects together, and no subject imports it. */
import { PosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import type { RunningNode, StartOptions } from '../base/config/start-options.ts';
import { Shutdown } from '../base/runtime/shutdown.ts';
import type { ManifestExchange } from '../proving/chain/manifest-exchange.ts';
import { buildChain } from './build-chain.ts';
import { buildParts } from './build-parts.ts';
import { openCurio } from './build-requests.ts';
import { startHoldings } from './build-storage.ts';
import type { Context } from './context.ts';
import { openAdapters } from './open-adapters.ts';
import { openContext } from './open-context.ts';
import { openControl } from './open-control.ts';
import { serveJoins } from './serve-joins.ts';
import { openServices, type Services } from './services.ts';

/** Closes everything that it opened if startup fails. */
export async function startNode(options: StartOptions): Promise<RunningNode> {
	const stack = new AsyncDisposableStack();
	try {
		return await runNode(options, await openServices(options, stack), stack);
	} catch (error) {
		await stack.disposeAsync();
		throw error;
	}
}

export async function runNode(
	options: StartOptions,
	services: Services,
	stack: AsyncDisposableStack,
): Promise<RunningNode> {
	const { log, net } = services;
	const { signal } = options;
	// The listener below would miss an abort that has already happened.
	signal.throwIfAborted();
	const shutdown = new Shutdown(log, () => stack.disposeAsync());
	const fatal = (error: unknown): void => shutdown.fail(error);
	const stop = (): void => shutdown.stop(signal.reason ?? new PosterError('node-stopped', 'shutdown was requested'));
	signal.addEventListener('abort', stop, { once: true });
	stack.defer(() => signal.removeEventListener('abort', stop));

	const { context, aside } = await openContext(options, services, stack, {
		run: (effect) => parts.effects.run(effect),
		fatal,
	});
	const { state, inbound, keeper, enqueue } = context;
	const chain = buildChain(context);
	const parts = await buildParts(context, chain);

	await serveJoins(context);
	startLoop(context, aside);
	reportManifests(context, parts.manifests);
	parts.serve();
	keeper.apply();
	await net.mesh.start({
		gossip: (relay, bytes) => inbound.take(relay, bytes),
		connected: (peer) => enqueue({ type: 'connected', peer }),
		disconnected: (peer, cause) => enqueue({ type: 'disconnected', peer, cause }),
	});
	shutdown.check();
	watchClones(context);
	startHoldings(context);
	chain?.follower.start(fatal);
	if (chain !== undefined) stack.defer(() => chain.follower.stop());
	await openAdapters(context, parts.requests);
	await openCurio(context, parts.requests);
	const controlUrl = await openControl(context, chain, { ...parts, stop });
	shutdown.running();
	log.info({ id: options.home.identity.id, addresses: net.mesh.addresses(), roles: state.config.roles }, 'started');
	return { addresses: net.mesh.addresses(), controlUrl, ended: shutdown.ended };
}

function startLoop({ services, stack, loop, enqueue }: Context, aside: readonly string[]): void {
	const { clock, log, quarantine } = services;
	// Release the leases while the loop and the network still run.
	stack.defer(() => {
		enqueue({ type: 'stopping' });
		return loop.stop();
	});
	loop.start();
	if (aside.length > 0) enqueue({ type: 'set-aside', keys: aside });
	const survived = (): void => {
		quarantine
			.survived()
			.catch((error: unknown) =>
				log.warn({ error }, 'cannot update quarantine.json; the next start will use safe mode'),
			);
	};
	stack.defer(clock.after(limits.carefulMs, survived));
}

/** Of two processes with one key, a recently started one exits. An older one keeps running but stops claiming. */
function watchClones({ services: { clock, cloned }, fatal }: Context): void {
	const startedMs = clock.now();
	void cloned.then((error) => {
		if (clock.now() - startedMs < limits.cloneYieldMs) fatal(error);
	});
}

/** Reports stored manifests to the core in the background. Later deadlines go first, because they may still be due. */
function reportManifests({ stack, state, fatal }: Context, manifests: ManifestExchange): void {
	const latest = [...state.partitions.values()].sort((a, b) => b.item.close - a.item.close);
	const shutdown = new AbortController();
	const roots = latest.map(({ item }) => item.sectorRoot);
	const reported = manifests.reportStored(roots, shutdown.signal).catch(fatal);
	stack.defer(() => {
		shutdown.abort();
		return reported;
	});
}
