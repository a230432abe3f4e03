/**
 * Raises `proof-held` on a submitter. The mesh holds back a proof that skips unreadable sectors until shortly before
 * the close, in case they return. The alarm tells the operator which sectors these are, on which node and path they
 * were last seen, and when the proof will be sent. start.ts calls `update` every few seconds.
 */

import { minerAddress } from '../../../codec/chain/address.ts';
import type { HeldProof } from '../../../core/reader.ts';
import type { Bitfield } from '../../../domain/bitfield.ts';
import { expected, PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { Facts } from '../../../domain/monitoring/alarms.ts';
import { coarseDuration, countOf, powerText } from '../../../text/format.ts';
import type { Needs } from '../../base/node-base.ts';
import { placeText, rangesText } from '../../monitoring/observations/sectors/alarms/text.ts';
import type { Place } from '../../monitoring/observations/sectors/copies/copies.ts';
import type { HealthMonitor } from '../../monitoring/observations/sectors/monitor.ts';
import { LOCATE } from '../../monitoring/observations/sectors/wire.ts';
import { type HeldDeadline, heldDeadlines, sectorSet } from './reports.ts';

/** Places named in the text. The fact `path` is the first. */
const PLACES_NAMED = 2;

export class HeldAlarm {
	readonly #node: Needs<'core' | 'alarms'>;
	readonly #health: Pick<HealthMonitor, 'ask' | 'summaries'>;
	/** By alarm subject, such as `f01000/12`. An entry is valid while the same sectors are skipped. */
	readonly #placeCache = new Map<string, { readonly sectors: Bitfield; readonly places: readonly Place[] }>();

	constructor(node: Needs<'core' | 'alarms'>, health: Pick<HealthMonitor, 'ask' | 'summaries'>) {
		this.#node = node;
		this.#health = health;
	}

	async update(signal: AbortSignal): Promise<void> {
		const { core, alarms } = this.#node;
		// Files that arrive before the deadline opens delay nothing.
		const isDelayed = ({ isArriving, item }: HeldProof): boolean => !isArriving || core.epoch() >= item.open;
		const held = core.hasRole('submitter') ? heldDeadlines(core.heldProofs().filter(isDelayed)) : [];
		const raised = new Map<string, Facts<'proof-held'>>();
		for (const one of held.filter(({ miner }) => core.hasRole('submitter', miner))) {
			const subject = `${minerAddress(one.miner)}/${one.deadline}`;
			raised.set(subject, this.#facts(one, await this.#findPlaces(subject, one, signal)));
		}
		for (const subject of this.#placeCache.keys()) if (!raised.has(subject)) this.#placeCache.delete(subject);
		alarms.replace('proof-held', raised);
	}

	/** The places of a sample of the sectors. If no chain node answers, the holdings name the nodes. */
	async #findPlaces(subject: string, { miner, sectors }: HeldDeadline, signal: AbortSignal): Promise<readonly Place[]> {
		const cached = this.#placeCache.get(subject);
		if (cached?.sectors.equals(sectors)) return cached.places;
		const sampleStride = Math.ceil(sectors.size / limits.sectorsLocated);
		const request = { miner, sectors: [...sectors].filter((_, i) => i % sampleStride === 0) };
		const found = await this.#health.ask(LOCATE, request, { signal, timeoutMs: limits.healthAskMs }).catch(expected);
		const { core } = this.#node;
		if (found instanceof PosterError)
			return core.holdersOf(miner, sectors).map((id) => ({ node: core.nameOf(id), path: null }));
		const copies = found.flatMap(({ holders }) => holders);
		const places = [...new Map(copies.map((copy) => [placeText(copy), copy])).values()];
		this.#placeCache.set(subject, { sectors, places });
		return places;
	}

	#facts(held: HeldDeadline, places: readonly Place[]): Facts<'proof-held'> {
		const { core } = this.#node;
		const { deadline, sendEpoch, returning, arriving } = held;
		const { miner, count, powerBytes } = sectorSet(this.#health, held.miner, held.sectors);
		const sectors = rangesText(Iterator.from(held.sectors).take(limits.sectorsNamed).toArray(), count);
		const epochsLeft = sendEpoch - core.epoch();
		const [first] = places;
		const named = places.slice(0, PLACES_NAMED).map(placeText).join(', ');
		const where = first === undefined ? '' : ` on ${named}${places.length > PLACES_NAMED ? ' and elsewhere' : ''}`;
		const cost = powerBytes === null ? '' : ` They then become faulty, which costs ${powerText(powerBytes)} of power.`;
		const when = `epoch ${sendEpoch}, in ${coarseDuration(epochsLeft * core.longEpochMs())}`;
		const repair = arriving
			? 'Their files are still arriving. Make sure that the copy finishes'
			: 'Restore the storage';
		return {
			reason: `The proof of ${miner} deadline ${deadline} is held until ${when}. It skips ${countOf(count, 'sector')} (${sectors})${where}.${cost}`,
			advice: returning
				? `Some of the sectors are readable again. Follow the better proof with \`poster-node claims\`.`
				: `${repair}, and a full proof replaces this one.`,
			...(arriving && { severity: 'warning' as const }),
			miner,
			deadline,
			sectors,
			count,
			...(first !== undefined && { node: first.node }),
			...(first?.path != null && { path: first.path }),
			...(powerBytes !== null && { powerBytes }),
			epochsLeft,
			sendEpoch,
		};
	}
}
