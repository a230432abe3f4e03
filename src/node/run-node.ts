/** One running node: the core in its loop, and the parts that carry out its decisions. */
import { PosterError } from '../domain/errors.ts';
import { limits } from '../domain/limits.ts';
import { buildChain } from './chain/build-chain.ts';
import type { ManifestExchange } from './chain/manifest-exchange.ts';
import { servedMiners } from './config/served-miners.ts';
import { openControl } from './control/open-control.ts';
import { buildParts } from './runtime/build-parts.ts';
import type { Context } from './runtime/context.ts';
import { openContext } from './runtime/open-context.ts';
import type { Outside } from './runtime/services.ts';
import { Shutdown } from './runtime/shutdown.ts';
import type { RunningNode, StartOptions } from './runtime/start-options.ts';
import { HoldingsWatch } from './storage/holdings-watch.ts';

export async function runNode(
	options: StartOptions,
	outside: Outside,
	stack: AsyncDisposableStack,
): Promise<RunningNode> {
	const { log, net } = outside;
	const { signal } = options;
	// Told to end in the last step of the start, which asks for nothing: nobody would hear of it any more.
	signal.throwIfAborted();
	const shutdown = new Shutdown(log, () => stack.disposeAsync());
	const fatal = (error: unknown): void => shutdown.fail(error);
	const stop = (): void => shutdown.stop(signal.reason ?? new PosterError('node-stopped', 'the node was told to end'));
	signal.addEventListener('abort', stop, { once: true });
	stack.defer(() => signal.removeEventListener('abort', stop));

	const { context, aside } = await openContext(options, outside, stack, {
		run: (effect) => parts.effects.run(effect),
		fatal,
	});
	const { state, inbound, keeper, enqueue } = context;
	const chain = buildChain(context);
	const parts = await buildParts(context, chain);

	startLoop(context, aside);
	tellManifests(context, parts.manifests);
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
	const controlUrl = await openControl(context, chain, { winning: parts.winning, stop });
	shutdown.running();
	log.info({ id: options.home.identity.id, addresses: net.mesh.addresses(), roles: state.config.roles }, 'started');
	return { addresses: net.mesh.addresses(), controlUrl, ended: shutdown.ended };
}

function startLoop({ outside, stack, loop, enqueue }: Context, aside: readonly string[]): void {
	const { clock, log, quarantine } = outside;
	// Gives the leases back before the loop ends; the network is still there then.
	stack.defer(() => {
		enqueue({ type: 'stopping' });
		return loop.stop();
	});
	loop.start();
	if (aside.length > 0) enqueue({ type: 'set-aside', keys: aside });
	const survived = (): void => {
		quarantine.survived().catch((error: unknown) => log.warn({ error }, 'the next start is a careful one for nothing'));
	};
	stack.defer(clock.after(limits.carefulMs, survived));
}

/** The process that came second gives way; one that has run for long goes on, and the core stops claiming. */
function watchClones({ outside: { clock, cloned }, fatal }: Context): void {
	const startedMs = clock.now();
	void cloned.then((error) => {
		if (clock.now() - startedMs < limits.cloneYieldMs) fatal(error);
	});
}

/** Beside everything else: those of what closes last are the ones that may be due still. */
function tellManifests({ stack, state, fatal }: Context, manifests: ManifestExchange): void {
	const latest = [...state.partitions.values()].sort((a, b) => b.item.close - a.item.close);
	const shutdown = new AbortController();
	const roots = latest.map(({ item }) => item.sectorRoot);
	const told = manifests.tellHeld(roots, shutdown.signal).catch(fatal);
	stack.defer(() => {
		shutdown.abort();
		return told;
	});
}

function startHoldings({ options, outside, stack, keeper, rosterListeners, alarms, enqueue, fatal }: Context): void {
	const { workers, clock, log, net } = outside;
	if (workers.source === undefined) return;
	const miners = () => servedMiners(keeper.current.roster, options.home.identity.id).map(({ miner }) => miner);
	const watch = new HoldingsWatch(
		{ source: workers.source, directory: net.directory, alarms, clock, log },
		{ miners, enqueue },
	);
	watch.start(fatal);
	rosterListeners.add(() => watch.rescan());
	stack.defer(() => watch.stop());
}
