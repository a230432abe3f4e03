/**
 * From v1.29.0, Curio drops a sector from its index if the replica or the cache folder is a symbolic link. It does so at
 * its start and every 4 hours (`declareableSectorEntry` in lib/paths/local.go). A link to a whole store, or to its
 * `sealed` or `cache`, still works.
 *
 * Invariant: links count only once every machine that tells its version has such a one. An older Curio proves them.
 *
 * Example: a site with links upgrades its two machines from v1.28.6. The page comes after the second upgrade.
 */
import { z } from 'zod';
import { Bitfield } from '../../../domain/bitfield.ts';
import { expected } from '../../../domain/errors.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { rpcTargets } from '../../base/config/resolve/software-targets.ts';
import { renewedValue } from '../../base/messaging/shared-values.ts';
import { ignoredSectors } from '../common/ignored-sectors.ts';
import type { AskMachine } from '../common/probe-api.ts';
import { recordsByMiner, type SetupPorts } from '../common/setup.ts';
import { readMetrics } from './stores.ts';

const POLL_MS = 60_000;
/** A machine serves this metric without a token, from 10 s after its start (harmony/harmonytask/metrics.go). */
const VERSION = /^curio_harmonytask_uptime\{.*\bversion="(\d+)\.(\d+)/m;

/** It is shared, because a node with only the adapter knows no machine to ask. The subject is the miner's actor id. */
const IGNORES_LINKS = renewedValue('curio-ignores-links', limits.retentionEpochs, z.boolean());

/** The sectors that the miner's Curio will skip because they are links. */
export function ignoredLinks(ports: SetupPorts, miner: ActorId): Bitfield {
	const readings = ports.values.list(IGNORES_LINKS).filter(({ subject }) => subject === String(miner));
	const [newest] = readings.toSorted((a, b) => b.epoch - a.epoch);
	return newest?.value ? ignoredSectors(ports, miner) : Bitfield.empty;
}

/** Reads the versions of Curio's machines, but only while a miner has links. */
export function watchLinkSupport(ports: SetupPorts): void {
	const { http, tasks, values } = ports;
	tasks.every('curio-links', POLL_MS, async (signal) => {
		// By URL, because one cluster proves many miners.
		const calls = new Map<string, Promise<unknown>>();
		for (const [miner, { api }] of recordsByMiner(ports, 'curio')) {
			if (ignoredSectors(ports, miner).size === 0) continue;
			const asking = rpcTargets('miner_software.api', api).map((target) =>
				calls.getOrInsertComputed(target.href, () => ignoresLinks(target, http, signal).catch(expected)),
			);
			const answers = (await Promise.all(asking)).filter((answer) => typeof answer === 'boolean');
			if (answers.length > 0) values.publish(IGNORES_LINKS, String(miner), answers.every(Boolean));
		}
	});
}

/** Undefined if the machine does not tell its version. */
const ignoresLinks: AskMachine<boolean | undefined> = async (target, http, signal) => {
	const [, major, minor] = VERSION.exec((await readMetrics(target, http, signal)) ?? '') ?? [];
	return major === undefined ? undefined : Number(major) > 1 || Number(minor) >= 29;
};
