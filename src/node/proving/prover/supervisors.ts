/**
 * Each slot has a supervisor that judges it by its proofs (supervisor.ts). This file creates them, keeps their findings
 * across restarts, and reports two separate things to the core.
 *
 * A slot is in service while it has a worker and a usable device (`watchService`). Its health says whether its proofs
 * succeed (`#reportHealth`). For example, a GPU that makes invalid proofs is in service, but failing.
 */
import { z } from 'zod';
import { parseJson } from '../../../codec/json-read.ts';
import type { SlotOut } from '../../../core/api.ts';
import { assert } from '../../../domain/errors.ts';
import type { PoStProofType } from '../../../domain/proofs/proof.ts';
import type { ProverSlot } from '../../../ports/prover.ts';
import type { Store } from '../../../ports/store.ts';
import type { Config } from '../../base/config/config.ts';
import type { Needs } from '../../base/node-base.ts';
import { slotName } from '../workers/builtin-provers.ts';
import { externalSlotNames } from '../workers/external-provers.ts';
import type { Workers } from '../workers/workers.ts';
import { isWithdrawn, type SlotHealth, UNTESTED } from './slot-health.ts';
import { explain, type Processor } from './slot-record.ts';
import { SlotSupervisor, type SlotTraits, type SupervisorPorts } from './supervisor.ts';

const PREFIX = 'slot-result/';
/** `isValid` is false if the slot was failing or too slow. `ms` is the duration of its last valid proof. */
const Stored = z.object({ isValid: z.boolean(), ms: z.number() });
type Stored = z.infer<typeof Stored>;

export interface SupervisorsPorts
	extends Omit<SupervisorPorts, 'restore' | 'changed' | 'verifier'>,
		Needs<'config' | 'alarms' | 'enqueue'> {
	readonly store: Store;
	readonly workers: Pick<Workers, 'slots' | 'winning' | 'verifier'>;
}

export class Supervisors {
	/** One for each WindowPoSt slot. */
	readonly window: readonly SlotSupervisor[];
	readonly winning: SlotSupervisor | undefined;
	readonly #ports: SupervisorsPorts;
	/** The slots without a worker or a usable device, each with the reason for its alarm. Undefined raises no alarm. */
	readonly #outOfService = new Map<string, SlotOut | undefined>();

	static async load(ports: SupervisorsPorts): Promise<Supervisors> {
		const stored = new Map<string, Stored>();
		for await (const [key, value] of ports.store.entries(PREFIX)) {
			const { data } = Stored.safeParse(parseJson(Buffer.from(value).toString('utf8')));
			if (data !== undefined) stored.set(key, data);
		}
		return new Supervisors(ports, stored);
	}

	private constructor(ports: SupervisorsPorts, stored: ReadonlyMap<string, Stored>) {
		this.#ports = ports;
		const { slots, winning, verifier } = ports.workers;
		const cpu: Processor = { sampleOverdueAtMs: Infinity };
		const supervise = (slot: ProverSlot): SlotSupervisor =>
			new SlotSupervisor(slot, traitsOf(ports.config, slot.name, cpu), {
				...ports,
				verifier,
				restore: (type) => restored(stored.get(keyOf(slot.name, type)), ports.proofTimes.planningMs(slot.name, type)),
				changed: (type, health) => this.#reportHealth(slot.name, type, health),
			});
		this.window = slots.map(supervise);
		this.winning = winning && supervise(winning);
	}

	of(slot: string): SlotSupervisor {
		const supervisor = [...this.window, this.winning].find((one) => one?.name === slot);
		assert(supervisor !== undefined, 'every slot has a supervisor');
		return supervisor;
	}

	isInService(slot: string): boolean {
		return !this.#outOfService.has(slot);
	}

	/** Tells the core which slots have a worker and a usable device, now and after each change. */
	watchService(): void {
		const { workers, log } = this.#ports;
		for (const slot of workers.slots) {
			const { name } = slot;
			slot.watch((inService, why) => {
				if (!inService && this.#outOfService.get(name) !== undefined) {
					// An alarm keeps its first reason, so clear it before raising it with the new one.
					this.#outOfService.set(name, undefined);
					this.#reportService();
				}
				// A slot that returns to service needs a new test.
				if (!inService) this.#outOfService.set(name, why === undefined ? undefined : { slot: name, ...explain(why) });
				else if (this.#outOfService.delete(name)) this.of(name).markStale();
				const reason = this.#outOfService.get(name)?.reason;
				const level = reason === undefined ? 'info' : 'warn';
				log[level]({ slot: name, inService, reason }, `slot ${name} is ${inService ? 'in' : 'out of'} service`);
				this.#reportService();
			});
		}
	}

	#reportService(): void {
		const { workers, enqueue } = this.#ports;
		const slots = workers.slots.map(({ name }) => name).filter((name) => this.isInService(name));
		enqueue({ type: 'slots', slots, out: [...this.#outOfService.values()].filter((slot) => slot !== undefined) });
	}

	#reportHealth(slot: string, proofType: PoStProofType, health: SlotHealth): void {
		const { alarms, enqueue, tasks } = this.#ports;
		this.#save(slot, proofType, health);
		if (slot !== this.winning?.name)
			enqueue({ type: 'slot-state', slot, state: health.state, failures: health.failures });
		for (const { name, alarm } of this.window) {
			if (alarm === undefined) alarms.clear('slot-fails', name);
			else alarms.raise('slot-fails', name, alarm);
		}
		tasks.changed();
	}

	#save(slot: string, proofType: PoStProofType, health: SlotHealth): void {
		const { store, log } = this.#ports;
		if (health.state === 'retrying') return;
		const stored: Stored = { isValid: !isWithdrawn(health), ms: health.proofMs ?? 0 };
		store
			.write([{ type: 'put', key: keyOf(slot, proofType), value: Buffer.from(JSON.stringify(stored)) }])
			.catch((error: unknown) => log.warn({ error, slot }, 'the result of a slot could not be stored'));
	}
}

function keyOf(slot: string, proofType: PoStProofType): string {
	return `${PREFIX}${encodeURIComponent(slot)}/${proofType}`;
}

/** `bench prove` saves only timings, as did releases before 0.9. They all come from valid proofs. */
function restored(stored: Stored | undefined, timedMs: number | undefined): SlotHealth {
	if (stored?.isValid === false) return { state: 'recovering', failures: 0, proofMs: timedMs };
	const proofMs = stored?.ms ?? timedMs;
	return proofMs === undefined ? UNTESTED : { state: 'healthy', failures: 0, proofMs };
}

function traitsOf({ prover }: Config, name: string, cpu: Processor): SlotTraits {
	const configured = prover?.slots.find((slot, index) => slotName(slot, index) === name);
	const external = prover?.external?.find((entry, index) => externalSlotNames(entry, index).includes(name));
	return {
		program: configured?.worker?.[0] ?? external?.bin,
		sharesGpu: configured?.lockDir !== undefined,
		isReserve: configured?.reserve === true,
		processor: configured?.kind === 'cpu' ? cpu : { sampleOverdueAtMs: Infinity },
	};
}
