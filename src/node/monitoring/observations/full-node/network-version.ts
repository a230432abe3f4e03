/** Warns of a network version that this release predates, until the mesh has seen it work. */
import { z } from 'zod';
import type { SharedValues, ValueType } from '../../../base/messaging/shared-values.ts';
import type { MinerSummary } from '../sectors/api.ts';
import type { ReportedAlarm } from '../sectors/sector-alarms.ts';

/** The newest network version that this release was tested with. */
const KNOWN_NETWORK_VERSION = 28;

/** The newest version that its author saw work. It never expires, so that no restart or new member warns again. */
const WORKING_VERSION: ValueType<number> = { name: 'network-version', schema: z.int(), epochs: 2 ** 30, renew: false };

export class NetworkVersionCheck {
	readonly #values: Pick<SharedValues, 'list' | 'publish'>;
	#working = KNOWN_NETWORK_VERSION;

	constructor(values: Pick<SharedValues, 'list' | 'publish'>) {
		this.#values = values;
	}

	/** `sinceEpoch` is the first head at which this node read `version`. */
	alarms(version: number, sinceEpoch: number, miners: readonly MinerSummary[]): readonly ReportedAlarm[] {
		if (version <= this.#working || this.#values.list(WORKING_VERSION).some(({ value }) => version <= value)) return [];
		if (hasWorkedSince(sinceEpoch, miners)) {
			this.#working = version;
			this.#values.publish(WORKING_VERSION, '', version);
			return [];
		}
		const reason = `The network is at version ${version}, and this release was tested up to version ${KNOWN_NETWORK_VERSION}. Proving continues.`;
		const advice = "This warning ends by itself once the mesh has read the miners' state and the next proofs land.";
		return [{ code: 'network-version-unknown', subject: `nv${version}`, facts: { reason, advice, version } }];
	}
}

/** A proof in a deadline that opened earlier may have landed before the upgrade. */
function hasWorkedSince(sinceEpoch: number, miners: readonly MinerSummary[]): boolean {
	const hasProof = ({ deadlines }: MinerSummary): boolean =>
		deadlines.some(({ open, provenPartitions }) => open > sinceEpoch && provenPartitions > 0);
	return miners.every(({ epoch }) => epoch > sinceEpoch) && miners.some(hasProof);
}
