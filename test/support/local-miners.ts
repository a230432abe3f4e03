/** Inputs for `LocalMiners` and for checks: partitions, and the inventories of given disks. They can have any size. */

import { Bitfield } from '../../src/domain/bitfield.ts';
import type { PartitionState } from '../../src/domain/chain/chain.ts';
import { PosterError } from '../../src/domain/errors.ts';
import { actorId, nodeId } from '../../src/domain/ids.ts';
import { withCause } from '../../src/io/native/storage/storage-texts.ts';
import { Queries } from '../../src/node/base/messaging/queries.ts';
import { Machines } from '../../src/node/monitoring/observations/members/machines.ts';
import { LocalMiners } from '../../src/node/monitoring/observations/sectors/local-miners.ts';
import { HealthMonitor } from '../../src/node/monitoring/observations/sectors/monitor.ts';
import { DamageStore } from '../../src/node/proving/storage/damage-store.ts';
import { SectorHealth } from '../../src/node/proving/storage/local-sectors.ts';
import { pageOf, runsOf } from '../../src/node/proving/storage/pages.ts';
import type { ReadOutcome } from '../../src/node/proving/storage/read-queue.ts';
import type { Holdings, PathSpeed } from '../../src/ports/vanilla.ts';
import { MemoryStore } from './fakes/memory-store.ts';
import { ManualClock } from './manual-clock.ts';
import { systemClock } from './system-clock.ts';
import { host } from './system-host.ts';

export const MINER = actorId(1000);
export const EPOCH_MS = 30_000;

const { signal } = new AbortController();
const PERIOD = {
	periodStart: 0,
	periodDeadlines: 48,
	provingPeriod: 2880,
	challengeWindow: 60,
	challengeLookback: 20,
	faultDeclarationCutoff: 70,
};

export interface Disk {
	readonly path: string;
	readonly sectors: readonly number[];
	readonly id?: string;
	readonly problem?: string;
	readonly kind?: string;
	readonly speed?: PathSpeed;
}

export function partition(sectors: readonly number[], faults: readonly number[] = []): PartitionState {
	const live = Bitfield.of(sectors);
	const faulty = Bitfield.of(faults);
	return { all: live, live, active: live.subtract(faulty), faulty, recovering: Bitfield.empty };
}

export function holdingsOf(disks: readonly Disk[]): Holdings {
	const byPage = disks.map(({ sectors }) => Map.groupBy(sectors, pageOf));
	const pages = [...new Set(byPage.flatMap((disk) => [...disk.keys()]))];
	const runs = (page: number) => byPage.flatMap((disk, path) => [...runsOf(Bitfield.of(disk.get(page) ?? []), path)]);
	return {
		pages: new Map(pages.map((page) => [page, Bitfield.of(byPage.flatMap((disk) => disk.get(page) ?? []))])),
		copies: new Map(pages.map((page) => [page, Uint16Array.from(runs(page))])),
		paths: disks.map(({ path, id = null, speed }) => ({ path, id, ...(speed && { speed }) })),
		problems: disks.flatMap(({ path, problem, kind = 'unavailable' }) =>
			problem ? [withCause({ path, kind, reason: problem })] : [],
		),
	};
}

/** Answers the queries of its own node. Requests and responses pass their schemas. */
export function ownQueries() {
	const self = nodeId('self');
	const queries = new Queries({ streams: { onCall() {} }, clock: systemClock }, self, () => ({ peers: [] }));
	return { handle: queries.handle.bind(queries), ask: (query, request) => queries.ask(self, query, request) };
}

/** A storage member whose `ask` is answered by a `SectorHealth`. */
export function holder(name: string, ...disks: readonly Disk[]) {
	const { handle, ask } = ownQueries();
	const clock = new ManualClock();
	const reader = { check: ({ randomness }, { number }) => member.read(number, randomness) };
	const ports = { ...host, reader, source: { folderOf: () => 0 }, clock, damage: new DamageStore(new MemoryStore()) };
	const sectors = new SectorHealth({ ...ports, notices: { announce() {} } }, { handle });
	const member = {
		id: nodeId(name),
		name,
		reachable: true,
		listed: Bitfield.empty,
		ask,
		clock,
		sectors,
		damage: ports.damage,
		read: async (_sector: number, _randomness: string): Promise<ReadOutcome> => ({ proof: new Uint8Array() }),
		scan(...now: readonly Disk[]) {
			member.listed = Bitfield.of(now.flatMap((disk) => disk.sectors));
			sectors.scanned(MINER, holdingsOf(now));
		},
		scanOther: (...now: readonly Disk[]) => sectors.scanned(actorId(1001), holdingsOf(now)),
	};
	member.scan(...disks);
	return member;
}

const askOneOf = (members) => (peer, query, request) => members.find(({ id }) => id === peer).ask(query, request);

/** Checks the sectors on these storage members. */
export function checkOn(holders, numbers: readonly number[]) {
	const commitments = async (_query, { sectors }) => ({
		proofType: 13,
		unseen: { node: null, path: null, detail: 'unseen' },
		sectors: [...sectors].map((number) => ({ number, commR: '11'.repeat(32), lastSeen: null })),
	});
	const members = { storage: () => holders, chain: () => ['chain'] };
	const queries = { ask: askOneOf([...holders, { id: 'chain', ask: commitments }]) };
	return new HealthMonitor({ ...host, members, queries }).check(MINER, Bitfield.of(numbers), { signal });
}

/** One `LocalMiners`. `deadlines` has the miner's partitions, and `holders` its storage members. */
export function localMiners(deadlines: Record<number, readonly PartitionState[]>, holders = [], cursors?) {
	const inputs = {
		height: 0,
		mode: 'active',
		rosterMiners: [MINER],
		softwarePaths: [],
		partitionCalls: 0,
		replicaEpochs: {},
		terminations: {},
	};
	const head = () => ({ key: [`${inputs.height}`], height: inputs.height, timestamp: inputs.height * 30 });
	const chain = {
		provingDeadline: async () => ({
			...PERIOD,
			index: Math.floor(inputs.height / 60) % 48,
			open: inputs.height - (inputs.height % 60),
		}),
		minerInfo: async () => ({ sectorSize: 2 ** 35, windowPoStProofType: 13, partitionSectors: 2349 }),
		version: async () => ({ blockDelaySeconds: 30 }),
		sectors: async (_miner: number, numbers: Bitfield) =>
			[...numbers].map((number) => ({ number, replicaEpoch: inputs.replicaEpochs[number] ?? 0 })),
		terminationEpoch: async (_miner: number, sector: number) =>
			inputs.terminations[sector] ?? Promise.reject(new PosterError('chain-rpc', 'method not found')),
		head: async () => head(),
		deadlines: async () => [],
		qualityAdjustedPower: async () => 0n,
		partitions: async (_miner: number, index: number) => ++inputs.partitionCalls && (deadlines[index] ?? []),
	};
	const machines = new Machines(holders);
	const members = {
		self: 'chain',
		miners: () => inputs.rosterMiners,
		// `Inventory` compares each member with that of the last poll.
		storage: () => holders.map((one) => ({ ...one })),
		machines: () => machines,
		softwarePaths: () => inputs.softwarePaths,
		unindexed: () => ({ sectors: Bitfield.empty, paths: [] }),
		mode: () => inputs.mode,
		epochMs: () => EPOCH_MS,
	};
	const clock = new ManualClock();
	const shared = new Map();
	const values = {
		list: (type) => [...shared.values()].filter((one) => one.type === type),
		publish: (type, subject, value) =>
			shared.set(`${members.self}/${type.name}`, { type, author: members.self, subject, value }),
	};
	const warnings: string[] = [];
	const log = { warn: (_facts, message: string) => warnings.push(message) };
	const start = () => {
		const { handle, ask } = ownQueries();
		const queries = { handle, ask: askOneOf(holders) };
		const ports = { chain, members, clock, signal, queries, values, cursors: cursors ?? { coverage: () => undefined } };
		return { ask, local: new LocalMiners({ ...ports, log }, { head, alarms: () => [] }, () => true) };
	};
	let { ask, local } = start();
	return {
		inputs,
		members,
		warnings,
		ask: (query, request) => ask(query, request),
		/** Only the shared values remain. */
		restart(self = members.self) {
			members.self = self;
			({ ask, local } = start());
		},
		essentials: () => local.essentials(),
		report: () => local.report(MINER),
		/** Lets epochs pass with one poll in each, and returns the alarms. */
		async pass(epochs: number) {
			for (let epoch = 0; epoch < epochs; epoch++) {
				inputs.height++;
				clock.advance(EPOCH_MS);
				await local.poll(MINER);
			}
			return local.report(MINER).alarms;
		},
	};
}
