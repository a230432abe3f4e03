/** Builds the components that run the core's effects, according to the node's roles. */

import { Prober } from '../base/membership/prober.ts';
import { SyncExchange } from '../base/membership/sync-exchange.ts';
import { LookupTimer } from '../base/runtime/lookup-timer.ts';
import { serveDryRuns } from '../proving/chain/dry-run-exchange.ts';
import { ManifestExchange } from '../proving/chain/manifest-exchange.ts';
import { serveParams } from '../proving/params/exchange.ts';
import type { RequestService } from '../proving/requests/request-service.ts';
import { serveVanilla } from '../proving/storage/vanilla-server.ts';
import { buildGathering } from './build-gathering.ts';
import { startHealth } from './build-health.ts';
import { buildProving } from './build-proving.ts';
import { buildRequests } from './build-requests.ts';
import { buildStorage } from './build-storage.ts';
import { buildWinning, type Winning } from './build-winning.ts';
import type { ChainParts, Context } from './context.ts';
import { Effects } from './effects.ts';

export interface Parts {
	readonly effects: Effects;
	readonly manifests: ManifestExchange;
	readonly requests: RequestService;
	/** Undefined without [winning]. */
	readonly winning: Winning | undefined;
	/** Registers the protocol handlers and starts background work. */
	readonly serve: () => void;
}

export async function buildParts(context: Context, chain: ChainParts | undefined): Promise<Parts> {
	const { options, services, hub, times, inbound, keeper, enqueue, fatal } = context;
	const { clock, log, book, workers, net } = services;
	const { streams, directory, mesh } = net;
	const { identity } = options.home;
	const storage = buildStorage(context);
	const requested = buildRequests(context, storage?.vanilla);
	const { gatherer, questions } = await buildGathering(context, requested.vanilla);
	const { proving, pause, start } = buildProving(context, gatherer);
	const winning = await buildWinning(context, { local: storage?.vanilla, pause });
	const requests = await requested.createService(winning);
	const manifests = new ManifestExchange({ streams, book, log }, { enqueue });
	const prober = new Prober({ mesh, streams, clock }, enqueue);
	const sync = new SyncExchange(
		{ streams, identity, log },
		{
			enqueue,
			take: (relay, raw, ageMs) => inbound.takePulled(relay, raw, ageMs),
			roster: () => keeper.current.bytes,
			offerRoster: (bytes) => keeper.offer(bytes),
		},
	);
	const effects = new Effects({
		identity,
		mesh,
		directory,
		log,
		hub,
		book,
		manifests,
		sync,
		prober,
		gatherer,
		questions,
		proving,
		lookupTimer: new LookupTimer(clock, times),
		prefetcher: storage?.prefetcher,
		submitter: chain?.submitter,
		partitions: chain?.partitions,
		verifier: workers.verifier,
		enqueue,
		fatal,
	});
	const serve = (): void => {
		sync.serve();
		manifests.serve();
		prober.serve();
		startHealth(context, chain);
		times.serve(streams);
		const { params, testParameters } = options.config.proofs;
		if (testParameters === undefined) serveParams(streams, params);
		serveVanilla(streams, requested.vanilla);
		requested.start(winning);
		if (chain !== undefined) serveDryRuns(streams, { start: chain.announce, withdraw: chain.withdraw });
		winning?.serve(fatal);
		// Start last, because slot events cause effects that may need any component.
		start();
	};
	return { effects, manifests, requests, winning, serve };
}
