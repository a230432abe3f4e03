/** Builds the components that fetch vanilla proofs for the prover and submitter roles. */
import { join } from 'node:path';
import { Gatherer } from '../proving/gather/gatherer.ts';
import { HolderQuestions } from '../proving/gather/holder-questions.ts';
import { SpoolFolder } from '../proving/gather/spool-folder.ts';
import type { LocalVanilla } from '../proving/gather/work-gather.ts';
import type { Context } from './context.ts';

export interface Gathering {
	/** Undefined without the prover role. */
	readonly gatherer: Gatherer | undefined;
	/** Undefined without the submitter role. */
	readonly questions: HolderQuestions | undefined;
}

/** `local`: undefined without the storage role. Rejects `spool-io`. */
export async function buildGathering(
	{ options, services, stack, times, enqueue, fatal }: Context,
	local: LocalVanilla | undefined,
): Promise<Gathering> {
	const { home, config } = options;
	const { workers, net, book, clock, log, metrics } = services;
	const { checker } = workers;
	if (checker === undefined) return { gatherer: undefined, questions: undefined };
	const self = home.identity.id;
	const folder = config.spool.path ?? home.paths.spool;
	const ports = { checker, streams: net.streams, book, clock, log, metrics, fatal };
	const gatherer =
		config.prover &&
		new Gatherer(
			{ ...ports, local, spools: await SpoolFolder.open(folder, config.spool.maxBytes), times },
			{ self, enqueue },
		);
	if (gatherer !== undefined) stack.defer(() => gatherer.close());
	const questions =
		config.submitter && (await HolderQuestions.create(ports, { self, folder: join(folder, 'questions'), enqueue }));
	if (questions !== undefined) stack.defer(() => questions.close());
	return { gatherer, questions };
}
