/** Keeps the result of each slot's latest proof of each type, also across restarts. */
import { z } from 'zod';
import { parseJson } from '../../../codec/json-read.ts';
import type { PoStProofType } from '../../../domain/proof.ts';
import type { Store } from '../../../ports/store.ts';
import { coarseDuration } from '../../../text/format.ts';
import type { Needs } from '../../base/node-base.ts';
import { cpuSlotNames } from '../workers/builtin-provers.ts';
import type { ProofTimes } from './proof-times.ts';

const PREFIX = 'slot-result/';
/** The time of a request: Lotus's 79 epochs, less the safety margin and the wait for a slot. */
const REQUEST_EPOCHS = 70;
/** A self-test leaves this long to the benchmark and the rehearsal, whose proofs count too. */
const QUIET_EPOCHS = 4;
/** Each failure in a row adds this many times its duration to the pause. The caller's own prover may need the machine. */
const PAUSE_PROOFS = 5;
const MAX_PAUSE_PROOFS = 40;

const SlotResult = z.object({ isValid: z.boolean(), ms: z.number() });
export type SlotResult = z.infer<typeof SlotResult>;

interface SlotResultsPorts extends Needs<'config' | 'clock' | 'log' | 'core' | 'tasks' | 'alarms'> {
	readonly store: Store;
	readonly proofTimes: Pick<ProofTimes, 'whole'>;
}

export class SlotResults {
	readonly #ports: SlotResultsPorts;
	readonly #latest = new Map<string, SlotResult>();
	readonly #pauses = new Map<string, { readonly proofs: number; readonly untilMs: number }>();
	readonly #overdue = new Set<string>();
	readonly #startedMs: number;

	static async load(ports: SlotResultsPorts): Promise<SlotResults> {
		const results = new SlotResults(ports);
		for await (const [key, value] of ports.store.entries(PREFIX)) {
			const { data } = SlotResult.safeParse(parseJson(Buffer.from(value).toString('utf8')));
			if (data !== undefined) results.#latest.set(key, data);
		}
		return results;
	}

	private constructor(ports: SlotResultsPorts) {
		this.#ports = ports;
		this.#startedMs = ports.clock.now();
	}

	requestMs(): number {
		return REQUEST_EPOCHS * this.#ports.core.longEpochMs();
	}

	/** `bench prove` and earlier releases save only timings, which all come from valid proofs. */
	latest(slot: string, proofType: PoStProofType): SlotResult | undefined {
		const known = this.#latest.get(this.#keyOf(slot, proofType));
		if (known !== undefined) return known;
		const timed = this.#ports.proofTimes.whole(this.#mainOf(slot), proofType);
		return timed && { isValid: true, ms: timed.p95Ms };
	}

	/** The latest proof alone may be that of a small partition. Infinity until the slot is timed. */
	usualMs(slot: string, proofType: PoStProofType): number {
		const latest = this.latest(slot, proofType);
		const timed = this.#ports.proofTimes.whole(this.#mainOf(slot), proofType);
		return Math.max(latest?.isValid ? latest.ms : 0, timed?.p95Ms ?? 0) || Infinity;
	}

	/** The plan learns a proof's time only at its end. Until then, the verdict must not count on the slot. */
	raiseOverdue(slot: string, ms: number, usualMs: number): void {
		const { alarms, core } = this.#ports;
		const node = core.nameOf(core.self);
		const facts = {
			title: 'A proof is overdue',
			reason: `A proof on ${node} needs ${coarseDuration(ms)} or more, instead of the usual ${coarseDuration(usualMs)}.`,
			advice: `Check the load of ${node} and the disk or share of its parameters, or start another prover.`,
		};
		for (const name of this.#onDeviceOf(slot)) {
			this.#overdue.add(name);
			alarms.raise('slot-fails', name, facts);
		}
	}

	clearOverdue(slot: string): void {
		for (const name of this.#onDeviceOf(slot))
			if (this.#overdue.delete(name)) this.#ports.alarms.clear('slot-fails', name);
	}

	/** The CPU slots of a machine slow down together, so none stands in for another. */
	#onDeviceOf(slot: string): readonly string[] {
		const onCpu = cpuSlotNames(this.#ports.config);
		return onCpu.includes(slot) ? onCpu : [this.#mainOf(slot)];
	}

	/** True if the slot's latest proof verified, within the time of a request. */
	hasPassed(slot: string, proofType: PoStProofType): boolean {
		const latest = this.latest(slot, proofType);
		return latest?.isValid === true && latest.ms <= this.requestMs();
	}

	needsTest(slot: string, proofType: PoStProofType): boolean {
		const { clock, core } = this.#ports;
		const { untilMs = this.#startedMs } = this.#pauses.get(this.#keyOf(slot, proofType)) ?? {};
		return !this.hasPassed(slot, proofType) && clock.now() >= untilMs + QUIET_EPOCHS * core.shortEpochMs();
	}

	/** A finished proof awaits its verification, so no self-test is due. */
	postponeTest(slot: string, proofType: PoStProofType): void {
		const key = this.#keyOf(slot, proofType);
		this.#pauses.set(key, { proofs: this.#pauses.get(key)?.proofs ?? 0, untilMs: this.#ports.clock.now() });
	}

	record(slot: string, proofType: PoStProofType, result: SlotResult): void {
		const { clock, log, store, tasks } = this.#ports;
		// A node that stops ends its workers, which says nothing about them.
		if (tasks.signal.aborted) return;
		const key = this.#keyOf(slot, proofType);
		this.#latest.set(key, result);
		const proofs = Math.min((this.#pauses.get(key)?.proofs ?? 0) + PAUSE_PROOFS, MAX_PAUSE_PROOFS);
		if (this.hasPassed(slot, proofType)) this.#pauses.delete(key);
		else this.#pauses.set(key, { proofs, untilMs: clock.now() + proofs * result.ms });
		tasks.changed();
		store
			.write([{ type: 'put', key, value: Buffer.from(JSON.stringify(result)) }])
			.catch((error: unknown) => log.warn({ error, slot }, 'the result of a slot could not be stored'));
	}

	#keyOf(slot: string, proofType: PoStProofType): string {
		return `${PREFIX}${encodeURIComponent(this.#mainOf(slot))}/${proofType}`;
	}

	/** A spare slot shares the worker and the device of its main slot. */
	#mainOf(name: string): string {
		return this.#ports.core.config.spareSlots?.find(({ slot }) => slot === name)?.spareOf ?? name;
	}
}
