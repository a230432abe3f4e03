/** The health components of several members in one process, on a scripted chain and scripted disks. */
import { Bitfield } from '../../src/domain/bitfield.ts';
import type { PartitionState, TipSet } from '../../src/domain/chain.ts';
import { PosterError } from '../../src/domain/errors.ts';
import { actorId, nodeId } from '../../src/domain/ids.ts';
import { Queries } from '../../src/node/base/messaging/queries.ts';
import { FullNodeWatch } from '../../src/node/monitoring/health/full-node-watch.ts';
import { LocalMiners } from '../../src/node/monitoring/health/local-miners.ts';
import { HealthMonitor } from '../../src/node/monitoring/health/monitor.ts';
import { PrecheckCursors } from '../../src/node/monitoring/health/precheck-cursors.ts';
import { DamageStore } from '../../src/node/proving/storage/damage-store.ts';
import { SectorHealth } from '../../src/node/proving/storage/local-sectors.ts';
import { pageOf, runsOf } from '../../src/node/proving/storage/pages.ts';
import type { ReadOutcome } from '../../src/node/proving/storage/read-queue.ts';
import type { Chain } from '../../src/ports/chain.ts';
import type { Streams } from '../../src/ports/streams.ts';
import type { Holdings, PathSpeed } from '../../src/ports/vanilla.ts';
import { recordedAlarms } from './alarms.ts';
import { MemoryStore } from './fakes/memory-store.ts';
import { ManualClock } from './manual-clock.ts';
import { memoryMetrics } from './memory-metrics.ts';
import { systemClock } from './system-clock.ts';
import { host } from './system-host.ts';

export const MINER = actorId(1000);
export const EPOCH_MS = 30_000;

export interface Disk {
	readonly path: string;
	readonly sectors: readonly number[];
	readonly id?: string;
	readonly problem?: string;
	readonly kind?: string;
	readonly speed?: PathSpeed;
}

export function partition(sectors: readonly number[], faults: readonly number[] = []): PartitionState {
	const [live, faulty] = [Bitfield.of(sectors), Bitfield.of(faults)];
	return { all: live, live, active: live.subtract(faulty), faulty, recovering: Bitfield.empty };
}

function holdingsOf(disks: readonly Disk[]): Holdings {
	const byPage = disks.map(({ sectors }) => Map.groupBy(sectors, pageOf));
	const pages = [...new Set(byPage.flatMap((disk) => [...disk.keys()]))];
	const runs = (page: number) => byPage.flatMap((disk, path) => [...runsOf(Bitfield.of(disk.get(page) ?? []), path)]);
	return {
		pages: new Map(pages.map((page) => [page, Bitfield.of(byPage.flatMap((disk) => disk.get(page) ?? []))])),
		copies: new Map(pages.map((page) => [page, Uint16Array.from(runs(page))])),
		paths: disks.map(({ path, id = null, speed }) => ({ path, id, ...(speed && { speed }) })),
		problems: disks.flatMap(({ path, problem, kind = 'unavailable' }) =>
			problem ? [{ path, kind, reason: problem }] : [],
		),
	};
}

export function healthWorld(deadlines: Record<number, readonly PartitionState[]>, isPublic = false) {
	const clock = new ManualClock();
	const { signal } = new AbortController();
	const script = { height: 0, version: 28, meshEpoch: -1, partitionCalls: 0, lotusPaths: [], power: 0n };
	const head = () =>
		({ key: [String(script.height)], height: script.height, timestamp: script.height * 30 }) as unknown as TipSet;
	const period = {
		periodStart: 0,
		periodDeadlines: 48,
		provingPeriod: 2880,
		challengeWindow: 60,
		challengeLookback: 20,
		faultDeclarationCutoff: 70,
	};
	const chain = {
		head: async () => head(),
		networkVersion: async () => script.version,
		provingDeadline: async () => ({
			...period,
			index: Math.floor(script.height / 60) % 48,
			open: script.height - (script.height % 60),
		}),
		minerInfo: async () => ({ sectorSize: 2 ** 35, windowPoStProofType: 13, partitionSectors: 2349 }),
		deadlines: async () => [],
		qualityAdjustedPower: async () => script.power,
		partitions: async (_: number, index: number) => {
			script.partitionCalls++;
			await new Promise(setImmediate);
			return deadlines[index] ?? [];
		},
		sectors: async (_: number, numbers: Bitfield) => [...numbers].map((number) => ({ number, commR: '11'.repeat(32) })),
	} as unknown as Chain;
	const handlers = new Map<string, Parameters<Streams['onCall']>[2]>();
	let turn: Promise<unknown> = Promise.resolve();
	const stores = new Map<string, { reachable: boolean; listed: Bitfield }>();
	const peers = [];
	const shared = new Map();
	/** Another call for the same name is a restart. */
	const cursorsOf = (name: string) =>
		new PrecheckCursors({
			list: () => [...shared.values()],
			publish: ({ schema }, subject, value) => void shared.set(name + subject, { subject, value: schema.parse(value) }),
		});
	const member = (name: string) => {
		const self = nodeId(name);
		peers.push({ id: self, roles: [name === 'prover' ? 'prover' : 'chain'], miners: [] });
		const streams = {
			onCall: (_protocol, _max, handler) => void handlers.set(name, handler),
			call: async (peer, _protocol, bytes) => {
				// One call per turn of the event loop, because each member would have its own.
				turn = turn.then(() => new Promise(setImmediate));
				await turn;
				return handlers.get(peer)?.(self, bytes, signal) ?? Promise.reject(new PosterError('stream-reset', 'reset'));
			},
		} as Streams;
		const members = {
			self,
			miners: () => [MINER],
			storage: () => [...stores].map(([one, store]) => ({ id: nodeId(one), name: one, ...store })),
			chain: () => (name === 'chain' ? [] : [nodeId('chain')]),
			hasChain: () => true,
			lotusPaths: () => script.lotusPaths,
			mode: () => script.mode ?? 'active',
			epochMs: () => EPOCH_MS,
		};
		return {
			...host,
			streams,
			queries: new Queries({ streams, clock: systemClock }, self, () => ({ peers })),
			members,
			cursors: cursorsOf(name),
			alarms: recordedAlarms().alarms,
			metrics: memoryMetrics(),
			clock,
			signal,
			chain,
		};
	};
	const ports = member('chain');
	const fullNode = new FullNodeWatch(clock, {
		name: () => 'chain',
		head,
		meshEpoch: () => script.meshEpoch,
		epochMs: () => EPOCH_MS,
		isPublic,
	});
	const onChain = new HealthMonitor(ports, new LocalMiners(ports, fullNode, () => true));
	const onProver = new HealthMonitor(member('prover'));
	/** Each storage node's store, which survives a second call of `storage`. */
	const homes = new Map();
	return {
		clock,
		signal,
		script,
		ports,
		member,
		cursorsOf,
		stores,
		onChain,
		onProver,
		storage(name: string, ...disks: readonly Disk[]) {
			const scanOther = (...now: readonly Disk[]) => sectors.scanned(actorId(1001), holdingsOf(now));
			const scan = (...now: readonly Disk[]) => {
				stores.set(name, { reachable: true, listed: Bitfield.of(now.flatMap((disk) => disk.sectors)) });
				sectors.scanned(MINER, holdingsOf(now));
			};
			const disk = {
				read: async (_sector: number, _randomness: string): Promise<ReadOutcome> => ({ proof: new Uint8Array() }),
			};
			const sectors = new SectorHealth(
				{
					...host,
					reader: { check: ({ randomness }, { number }) => disk.read(number, randomness) },
					source: { folderOf: () => 0 },
					clock,
					damage: new DamageStore(homes.get(name) ?? homes.set(name, new MemoryStore()).get(name)),
				},
				member(name).queries,
			);
			scan(...disks);
			return { scan, scanOther, disk, sectors };
		},
		/** Lets epochs pass, and returns the alarms of the node without a full node. */
		async pass(epochs: number, headsPerEpoch = 1) {
			for (let i = 0; i < epochs; i++) {
				script.height += headsPerEpoch;
				clock.advance(EPOCH_MS);
				await fullNode.readVersion(chain);
				for (const monitor of [onChain, onProver]) await monitor.poll(MINER, signal);
			}
			return onProver.ports.alarms.list();
		},
	};
}
