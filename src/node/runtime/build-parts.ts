/** Puts the parts of a node together that carry out what its core decides, by the roles it has. */

import { serveDryRuns } from '../chain/dry-run-exchange.ts';
import { ManifestExchange } from '../chain/manifest-exchange.ts';
import { buildGathering } from '../gather/build-gathering.ts';
import { Prober } from '../membership/prober.ts';
import { SyncExchange } from '../membership/sync-exchange.ts';
import { serveParams } from '../params/exchange.ts';
import { buildProving } from '../prover/build-proving.ts';
import { buildStorage } from '../storage/build-storage.ts';
import { buildWinning, type Winning } from '../winning/build-winning.ts';
import type { ChainParts, Context } from './context.ts';
import { Effects } from './effects.ts';
import { LookupTimer } from './lookup-timer.ts';

export interface Parts {
	readonly effects: Effects;
	readonly manifests: ManifestExchange;
	/** Undefined without [winning]. */
	readonly winning: Winning | undefined;
	/** Answers the members from now on, and begins what goes on by itself. */
	readonly serve: () => void;
}

export async function buildParts(context: Context, chain: ChainParts | undefined): Promise<Parts> {
	const { options, outside, hub, times, inbound, keeper, enqueue, fatal } = context;
	const { clock, log, book, workers, net } = outside;
	const { streams, directory, mesh } = net;
	const { identity } = options.home;
	const storage = buildStorage(context);
	const { gatherer, questions } = await buildGathering(context, storage?.vanilla);
	const { proving, pause, start } = buildProving(context, gatherer);
	const winning = await buildWinning(context, { local: storage?.vanilla, pause });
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
		ahead: storage?.ahead,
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
		times.serve(streams);
		const { params, testParameters } = options.config.proofs;
		if (testParameters === undefined) serveParams(streams, params);
		storage?.vanilla.serveOn(streams);
		if (chain !== undefined) serveDryRuns(streams, { start: chain.announce, takeBack: chain.takeBack });
		winning?.serve(fatal);
		// What a slot tells is stepped through the core, whose effects need all of the parts.
		start();
	};
	return { effects, manifests, winning, serve };
}
