/** Routes each effect of the core to the component that runs it. */

import { sealEnvelope } from '../../codec/mesh/envelope.ts';
import type { Effect, EffectOf } from '../../core/api.ts';
import { assert, isPosterError } from '../../domain/errors.ts';
import type { Identity } from '../../ports/identity.ts';
import type { Verifier } from '../../ports/verifier.ts';
import type { Prober } from '../base/membership/prober.ts';
import type { SyncExchange } from '../base/membership/sync-exchange.ts';
import type { Needs } from '../base/node-base.ts';
import type { LookupTimer } from '../base/runtime/lookup-timer.ts';
import type { DuePartitions } from '../proving/chain/due-partitions.ts';
import type { ManifestExchange } from '../proving/chain/manifest-exchange.ts';
import type { ManifestStore } from '../proving/chain/manifest-store.ts';
import { checkMessage } from '../proving/chain/message-check.ts';
import type { Submitter } from '../proving/chain/submitter.ts';
import type { Gatherer } from '../proving/gather/gatherer.ts';
import type { HolderQuestions } from '../proving/gather/holder-questions.ts';
import type { Proving } from '../proving/prover/proving.ts';
import type { OwnRequests } from '../proving/requests/own-requests.ts';
import type { PrefetchLoader } from '../proving/storage/prefetch-loader.ts';

export interface EffectParts extends Needs<'mesh' | 'log' | 'hub' | 'enqueue'> {
	readonly identity: Identity;
	readonly manifestStore: ManifestStore;
	readonly manifests: ManifestExchange;
	readonly sync: SyncExchange;
	readonly prober: Prober;
	/** Undefined on nodes without the prover role. */
	readonly gatherer: Gatherer | undefined;
	/** Asks storage nodes for the sectors that a proof skips. Undefined on nodes without a chain. */
	readonly questions: HolderQuestions | undefined;
	readonly proving: Proving;
	readonly lookupTimer: LookupTimer;
	/** Undefined on nodes without the storage role. */
	readonly prefetcher: PrefetchLoader | undefined;
	/** Undefined on nodes without a chain. */
	readonly submitter: Submitter | undefined;
	/** Undefined on nodes without a chain. */
	readonly partitions: DuePartitions | undefined;
	readonly ownRequests: OwnRequests;
	readonly verifier: Verifier;
	/** Shuts the node down after an unexpected error. */
	readonly fatal: (error: unknown) => void;
}

export class Effects {
	readonly #parts: EffectParts;

	constructor(parts: EffectParts) {
		this.#parts = parts;
	}

	/** Components handle their expected errors, so any error that reaches this point is fatal. */
	run(effect: Effect): void {
		try {
			this.#start(effect)?.catch(this.#parts.fatal);
		} catch (error) {
			this.#parts.fatal(error);
		}
	}

	#start(effect: Effect): Promise<void> | undefined {
		const parts = this.#parts;
		switch (effect.type) {
			case 'publish':
				return this.#publish(effect);
			case 'fetch-manifest':
				return parts.manifests.fetch(effect);
			case 'forget-manifest':
				return this.#forgetManifest(effect);
			case 'gather':
				parts.lookupTimer.found(effect.work.id);
				present(parts.gatherer).gather(effect);
				return undefined;
			case 'gather-stop':
				return present(parts.gatherer).stop(effect);
			case 'ask-holder':
				return present(parts.questions).ask(effect);
			case 'prove':
				return parts.proving.prove(effect);
			case 'prove-cancel':
				parts.proving.cancel(effect);
				return undefined;
			case 'verify':
				return parts.proving.verify(effect);
			case 'probe':
				return parts.prober.probe(effect);
			case 'sync':
				return parts.sync.sync(effect);
			case 'pull':
				return parts.sync.pull(effect);
			case 'answer-sync':
			case 'answer-pull':
				parts.sync.answer(effect);
				return undefined;
			case 'prefetch':
				return parts.prefetcher?.load(effect);
			case 'prepare':
				return present(parts.submitter).prepare(effect);
			case 'request-proofs':
				return parts.ownRequests.update(effect);
			case 'prepare-recovery':
				return present(parts.submitter).prepareRecovery(effect);
			case 'sign':
				return present(parts.submitter).sign(effect);
			case 'check-message':
				return checkMessage(parts.verifier, effect, parts.enqueue);
			case 'push':
				return present(parts.submitter).push(effect);
			case 'search':
				return present(parts.submitter).search(effect);
			case 'look-back':
				return present(parts.submitter).lookBack(effect);
			case 'alarm':
				parts.hub.alarm(effect.alarm);
				return undefined;
			case 'alarm-cleared':
				parts.hub.alarmCleared(effect.code, effect.subject);
				return undefined;
			case 'decision':
				parts.lookupTimer.decided(effect.decision);
				parts.hub.decision(effect.decision);
				return undefined;
		}
	}

	async #publish({ envelope }: EffectOf<'publish'>): Promise<void> {
		const { identity, mesh, log } = this.#parts;
		try {
			const topic = envelope.kind === 'ext' ? 'extensions' : 'base';
			await mesh.publish(
				sealEnvelope(envelope, (bytes) => identity.sign(bytes)),
				topic,
			);
		} catch (error) {
			// Gossip is best effort. Sync delivers the statement later.
			if (!isPosterError(error)) throw error;
			log.warn({ code: error.code, kind: envelope.kind }, 'cannot publish an update to the other members');
		}
	}

	async #forgetManifest({ root }: EffectOf<'forget-manifest'>): Promise<void> {
		// Invalidate first, so that a concurrent chain read stores the manifest again after the deletion.
		this.#parts.partitions?.lost(root);
		try {
			await this.#parts.manifestStore.forget(root);
		} catch (error) {
			if (!isPosterError(error)) throw error;
			this.#parts.log.warn({ code: error.code, root }, 'cannot delete an old manifest');
		}
	}
}

/** The core emits effects only for the node's roles. */
function present<T>(part: T | undefined): T {
	assert(part !== undefined, 'an effect for a role that this node does not have');
	return part;
}
